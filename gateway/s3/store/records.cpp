#include "gateway/s3/store/records.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <utility>

#include "protocol/meta/mode.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr const char* kPartsName = "user.mendfs.s3.parts";
constexpr std::size_t kKeptRecordsMax = 32'768;
constexpr std::size_t kKeptRecordSizeMax = 1024;

}  // namespace

bool has_record(const protocol::Attributes& attributes) { return (attributes.mode & protocol::kHasS3Record) != 0; }

std::string content_of(const protocol::Attributes& attributes) {
  return fmt::format("{:x}-{:x}", attributes.inode, S_ISDIR(attributes.mode) ? 0 : attributes.content_change);
}

/// Returns an empty text if the attribute is missing.
Task<Result<std::string>> Records::text_of_xattr(InodeNumber inode, std::string name) {
  Result<std::string> text = co_await tree_.in_time(tree_.filesystem().get_xattr(inode, std::move(name)));
  if (text.code() == ErrorCode::NoAttribute) co_return std::string();
  co_return text;
}

Task<Result<Record>> Records::of(protocol::Attributes attributes) {
  const std::string content = content_of(attributes);
  if (!has_record(attributes)) co_return read_record("", content);
  const bool is_empty = S_ISREG(attributes.mode) && attributes.size == 0;
  const auto kept = kept_.find(attributes.inode);
  if (kept != kept_.end() && kept->second.change == attributes.change)
    co_return read_record(kept->second.text, content, is_empty);
  MENDFS_CO_TRY(const std::string text, co_await text_of_xattr(attributes.inode, std::string(protocol::kS3RecordName)));
  if (kept_.size() >= kKeptRecordsMax) kept_.clear();
  if (text.size() <= kKeptRecordSizeMax) kept_[attributes.inode] = {attributes.change, text};
  co_return read_record(text, content, is_empty);
}

Task<Result<void>> Records::write(InodeNumber inode, Record record, Replace replace) {
  protocol::SetXattrRequest request;
  request.inode = inode;
  request.name = protocol::kS3RecordName;
  request.value = write_record(record);
  request.create = replace == Replace::No;
  co_return co_await tree_.in_time(tree_.filesystem().set_xattr(std::move(request)));
}

Task<Result<void>> Records::remove(InodeNumber inode) {
  Result<void> removed =
      co_await tree_.in_time(tree_.filesystem().remove_xattr(inode, std::string(protocol::kS3RecordName)));
  if (removed.code() == ErrorCode::NoAttribute) co_return Result<void>{};
  co_return removed;
}

Task<Result<std::vector<PartSummary>>> Records::parts_of(protocol::Attributes attributes, Record record) {
  if (record.upload_id.empty()) co_return std::vector<PartSummary>();
  MENDFS_CO_TRY(const std::string text, co_await text_of_xattr(attributes.inode, kPartsName));
  co_return read_parts(text, attributes.size);
}

Task<Result<void>> Records::write_parts_of(InodeNumber inode, std::vector<PartSummary> parts) {
  co_return co_await tree_.set_xattr(inode, kPartsName, write_parts(parts));
}

}  // namespace mendfs::gateway::s3
