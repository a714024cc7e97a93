#include "gateway/files/grant.h"

#include <algorithm>

#include "gateway/files/upload.h"
#include "gateway/files/uploads_folder.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::gateway {
namespace {

bool begins_with_names(Grant::Names path, Grant::Names front) {
  return path.size() >= front.size() && std::equal(front.begin(), front.end(), path.begin());
}

bool is_hidden_from_visitors(const std::string& name) {
  return name == protocol::kSnapshotsName || name == s3::kUploadsFolder || is_draft_name(name);
}

}  // namespace

bool only_reads(std::string_view method) {
  return method == "GET" || method == "HEAD" || method == "OPTIONS" || method == "PROPFIND";
}

bool Grant::covers(Names path) const {
  const auto lies_in = [&](Names top) {
    return begins_with_names(path, top) &&
           !(is_visitor && std::any_of(path.begin() + std::ssize(top), path.end(), is_hidden_from_visitors));
  };
  return within.empty() ? lies_in(Names()) : std::any_of(within.begin(), within.end(), lies_in);
}

bool Grant::shows(Names path) const {
  return covers(path) ||
         std::any_of(within.begin(), within.end(), [&](Names top) { return begins_with_names(top, path); });
}

Result<void> Grant::check_covers(Names path) const {
  if (covers(path)) return {};
  return Error{ErrorCode::AccessDenied, is_visitor ? "this is not shared" : "this key is only for certain buckets"};
}

Result<void> Grant::check_changes() const {
  if (!is_read_only) return {};
  return Error{ErrorCode::AccessDenied, is_visitor ? "what is shared can only be read" : "this key is read-only"};
}

Result<void> Grant::check_anchor(std::size_t depth, InodeNumber inode) const {
  if (!is_visitor || depth != anchor_depth || inode == anchor) return {};
  return Error{ErrorCode::NotFound, "what was shared is no longer there"};
}

}  // namespace mendfs::gateway
