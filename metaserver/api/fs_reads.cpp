// The "fs.*" methods that only read.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/api/fs_methods.h"

namespace mendfs::metaserver {

using namespace protocol;

Result<Attributes> FsMethods::read(const LookupRequest& request) {
  return submitter_.checked(names_.lookup(request.parent, request.name));
}

Result<Attributes> FsMethods::read(const GetAttributesRequest& request) {
  return submitter_.checked(names_.attributes(request.inode));
}

Result<OpenRequest::Answer> FsMethods::read(const OpenRequest& request) {
  if (sessions_.has_let_go(request.call.session, request.inode))
    return Error{ErrorCode::StaleHandle, "this file was deleted"};
  return submitter_.checked(names_.open(request));
}

Result<ReadLinkReply> FsMethods::read(const ReadLinkRequest& request) {
  MENDFS_TRY(std::string target, submitter_.checked(names_.read_link(request.inode)));
  return ReadLinkReply{std::move(target)};
}

Result<ReadDirectoryReply> FsMethods::read(ReadDirectoryRequest& request) {
  const std::uint32_t count = std::clamp(request.count_max, 1U, kDirectoryPageMax);
  MENDFS_TRY(NamesRead page, submitter_.checked(names_.read_directory(request.inode, request.cookie, count)));
  if (page.entries.empty()) request.cookie = page.next;
  return ReadDirectoryReply{std::move(page.entries), page.parent, page.end};
}

Result<ChangedNamesRequest::Answer> FsMethods::read(const ChangedNamesRequest& request) {
  // The feed has nothing of the names in a ".snap".
  ChangedNamesRequest::Answer answer =
      feed_.changed_names(request.inode, is_in_snapshot(request.inode) ? FeedPosition() : request.since);
  for (ChangedName& changed : answer.names) {
    const Result<Attributes> found = submitter_.checked(names_.lookup(request.inode, changed.name));
    if (!found.ok() && found.code() != ErrorCode::NotFound) return found.error();
    if (found.ok() && !is_in_snapshot(found->inode)) changed.mode = found->mode;
  }
  return answer;
}

Result<XattrReply> FsMethods::read(const GetXattrRequest& request) {
  if (RedundancyKeeper::is_attribute(request.name)) {
    MENDFS_TRY(std::string words, redundancy_.attribute(request.inode, request.name));
    return XattrReply{std::move(words)};
  }
  MENDFS_TRY(std::string value, submitter_.checked(names_.xattr(request.inode, request.name)));
  return XattrReply{std::move(value)};
}

Result<ListXattrReply> FsMethods::read(const ListXattrRequest& request) {
  MENDFS_TRY(std::vector<std::string> names, submitter_.checked(names_.xattr_names(request.inode)));
  return ListXattrReply{std::move(names)};
}

}  // namespace mendfs::metaserver
