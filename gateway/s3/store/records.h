// Reads and writes the records of files and folders, and remembers those that were read lately. Nobody's rights are
// checked here. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "gateway/files/tree.h"
#include "gateway/s3/wire/record.h"

namespace mendfs::gateway::s3 {

bool has_record(const protocol::Attributes& attributes);
/// Returns the text for Record::content, which changes whenever the bytes of a file do. It always contains a dash.
std::string content_of(const protocol::Attributes& attributes);

class Records {
 public:
  explicit Records(Tree& tree) : tree_(tree) {}

  /// Returns the record that is valid for the bytes which these attributes describe. A file without one gets a default.
  Task<Result<Record>> of(protocol::Attributes attributes);
  enum class Replace { No, Yes };
  /// With Replace::No, it fails with Exists if there is a record already.
  Task<Result<void>> write(InodeNumber inode, Record record, Replace replace = Replace::Yes);
  Task<Result<void>> remove(InodeNumber inode);

  /// Returns the parts of an object from a multipart upload, and none for other objects.
  Task<Result<std::vector<PartSummary>>> parts_of(protocol::Attributes attributes, Record record);
  Task<Result<void>> write_parts_of(InodeNumber inode, std::vector<PartSummary> parts);

 private:
  Task<Result<std::string>> text_of_xattr(InodeNumber inode, std::string name);

  struct Kept {
    std::uint64_t change = 0;
    std::string text;
  };
  Tree& tree_;
  std::unordered_map<InodeNumber, Kept> kept_;
};

}  // namespace mendfs::gateway::s3
