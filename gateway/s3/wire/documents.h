// The XML of requests and answers. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "gateway/http/message.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/payload.h"

namespace mendfs::gateway::s3 {

constexpr std::string_view kXmlDeclaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Returns whether XML can hold all characters of a text in UTF-8.
bool fits_xml(std::string_view text);

/// Writes an answer. Names are literals.
class Document {
 public:
  explicit Document(const char* root);
  /// Bytes that XML cannot hold stay what they are, as with Amazon: the client fails, or asks again with
  /// encoding-type=url. It never gets another key than the right one.
  Document& add(std::string_view name, std::string_view text);
  Document& add_number(const char* name, std::uint64_t number) { return add(name, std::to_string(number)); }
  Document& add_flag(const char* name, bool flag) { return add(name, flag ? "true" : "false"); }
  /// Adds nothing if the checksum has no value.
  Document& add_checksum(const Checksum& checksum);
  /// Adds text to a root element that has no children.
  Document& add_text(std::string_view text);
  Document& open(const char* name, const char* attributes = "");
  Document& close();
  /// Closes all that is open.
  Reply reply();

 private:
  std::string text_;
  std::vector<const char*> open_;
};

Reply error_reply(const Failure& failure, std::string_view request_id);
/// Returns "COMPOSITE" or "FULL_OBJECT".
const char* type_of(const Checksum& checksum);

/// A part that CompleteMultipartUpload names.
struct ListedPart {
  std::uint32_t number = 0;
  std::string etag;  // without quotes
  Checksum checksum;
};
Result<std::vector<ListedPart>> parse_part_list(std::string_view xml);

/// The body of DeleteObjects.
struct Deletions {
  struct Object {
    std::string key;
    std::optional<std::string> version_id;
    std::optional<std::string> etag;
  };
  std::vector<Object> objects;
  bool is_quiet = false;
};
Result<Deletions> parse_deletions(std::string_view xml);

Result<Fields> parse_tags(std::string_view xml);
/// Reads the region from the body of CreateBucket, which may be empty.
Result<std::string> parse_location(std::string_view xml);

}  // namespace mendfs::gateway::s3
