#include "gateway/s3/wire/record.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "gateway/s3/wire/fault.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kMetadataSizeMax = 8u << 10;
constexpr std::size_t kTagCountMax = 10;
constexpr std::string_view kMetadataPrefix = "field.";
constexpr std::string_view kTagPrefix = "tag.";
constexpr std::size_t kPartSizeBytes = 5;
constexpr std::size_t kPartsTextMax = 64'000;

/// Clients trust these fields more than the file. With outdated ones, they would find it damaged, or unchanged.
constexpr std::array kAboutTheBytes{"x-amz-meta-md5chksum", "x-amz-meta-mtime", "x-amz-meta-s3cmd-attrs"};
/// Those of an empty object, and of one that was joined from an empty part.
constexpr std::array kEtagsOfNoBytes{"d41d8cd98f00b204e9800998ecf8427e", "59adb24ef3cdbe0297f05b395827453f-1"};

bool is_metadata(std::string_view name) {
  constexpr std::string_view kOfNames = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
  if (name.starts_with("x-amz-meta-")) return name.find_first_not_of(kOfNames) == std::string_view::npos;
  return name == "cache-control" || name == "content-disposition" || name == "content-encoding" ||
         name == "content-language" || name == "content-type" || name == "expires";
}

/// aws-chunked says how the object has come, not what it is.
std::string without_aws_chunked(std::string_view encodings) {
  std::string rest;
  while (!encodings.empty()) {
    const std::string_view encoding = take_until(encodings, ',');
    if (lower_case(trimmed(encoding)) != "aws-chunked") rest.append(rest.empty() ? "" : ",").append(encoding);
  }
  return std::string(trimmed(rest));
}

std::size_t character_count(const std::string& text) {
  return std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xc0) != 0x80; });
}

bool is_of_snapshot(std::string_view content) {
  return protocol::is_in_snapshot(number_of(take_until(content, '-'), 16).value_or(0));
}

/// Both texts have an inode number, a dash and a change number. A copy has the same bytes under two other numbers. The
/// file in a snapshot has another inode number, but keeps its change number.
bool is_rewritten(std::string_view recorded, std::string_view now) {
  const bool is_frozen = is_of_snapshot(now);
  const bool is_same_inode = take_until(recorded, '-') == take_until(now, '-');
  return (is_same_inode || is_frozen) && recorded != now;
}

/// The last one of a list was applied last.
std::string outermost_of(std::string_view encodings) {
  const std::string last = lower_case(trimmed(encodings.substr(encodings.rfind(',') + 1)));
  return last == "x-gzip" ? "gzip" : last;
}

}  // namespace

std::string write_record(const Record& record) {
  Fields fields{{"content", record.content},
                {"etag", record.etag},
                {"algorithm", record.checksum.algorithm ? name_of(*record.checksum.algorithm) : ""},
                {"checksum", record.checksum.value},
                {"composite", record.checksum.is_composite ? "1" : ""},
                {"upload", record.upload_id},
                {"key", record.key},
                {"location", record.location}};
  if (record.size && record.metadata.contains("content-encoding")) fields["size"] = std::to_string(*record.size);
  std::erase_if(fields, [](const auto& field) { return field.second.empty(); });
  for (const auto& [name, value] : record.metadata) fields.emplace(std::string(kMetadataPrefix) + name, value);
  for (const auto& [name, value] : record.tags) fields.emplace(std::string(kTagPrefix) + name, value);
  return write_query(fields);
}

Record read_record(std::string_view text, const std::string& content, bool is_empty) {
  Fields fields = parse_query(text).value_or(Fields());
  Record record;
  for (const auto& [name, value] : fields) {
    if (name.starts_with(kTagPrefix)) record.tags.emplace(name.substr(kTagPrefix.size()), value);
    if (name.starts_with(kMetadataPrefix) && is_metadata(std::string_view(name).substr(kMetadataPrefix.size())))
      record.metadata.emplace(name.substr(kMetadataPrefix.size()), value);
  }
  record.content = record.etag = content;
  record.size = number_of(fields["size"]);
  const bool is_changed = is_rewritten(fields["content"], content);
  // A new leader raises the change number of a file that was open for writing.
  const bool is_still_empty = is_changed && is_empty && std::ranges::contains(kEtagsOfNoBytes, fields["etag"]);
  if (fields["content"] != content && !is_still_empty) {
    // It has the mode and the owner too, which mc is to restore from a snapshot. A copy may have other bytes by now.
    if (is_changed || !is_of_snapshot(content)) record.metadata.erase("x-amz-meta-mc-attrs");
    for (const char* name : kAboutTheBytes) record.metadata.erase(name);
    if (const auto encoding = record.metadata.extract("content-encoding"))
      record.doubtful_encoding = {encoding.mapped(), is_changed};
    return record;
  }
  if (!fields["etag"].empty()) record.etag = fields["etag"];
  record.checksum = {algorithm_named(fields["algorithm"]), fields["checksum"], !fields["composite"].empty()};
  record.upload_id = fields["upload"];
  record.key = fields["key"];
  record.location = fields["location"];
  return record;
}

bool needs_first_bytes(const Record& record) {
  const std::string outermost = record.doubtful_encoding ? outermost_of(record.doubtful_encoding->value) : "";
  return outermost == "gzip" || outermost == "zstd";
}

void settle_encoding(Record& record, std::uint64_t size, std::string_view first_bytes) {
  const std::optional<DoubtfulEncoding> encoding = std::exchange(record.doubtful_encoding, std::nullopt);
  if (!encoding) return;
  const std::string outermost = outermost_of(encoding->value);
  // Brotli, for one, begins with no mark.
  bool fits = !encoding->is_rewritten && record.size.value_or(size) == size;
  if (outermost == "gzip") fits = first_bytes.starts_with("\x1f\x8b");
  // Zstandard may begin with a skippable frame, whose first byte varies.
  if (outermost == "zstd") fits = first_bytes.starts_with("\x28\xb5\x2f\xfd") || first_bytes.find("\x2a\x4d\x18") == 1;
  if (fits) record.metadata.emplace("content-encoding", encoding->value);
}

Result<Fields> metadata_of(const Head& head) {
  Fields metadata;
  std::size_t size = 0;
  for (const auto& [name, value] : head.fields) {
    if (!is_metadata(name) && name.starts_with("x-amz-meta-"))
      return fault(kInvalidArgument, name + " is no name of a field");
    if (!is_metadata(name)) continue;
    size += name.size() + value.size();
    if (name != "content-encoding")
      metadata.emplace(name, value);
    else if (std::string rest = without_aws_chunked(value); !rest.empty())
      metadata.emplace(name, std::move(rest));
  }
  if (size > kMetadataSizeMax) return fault(kMetadataTooLarge, "an object has at most 8 KiB of metadata");
  return metadata;
}

Result<void> check_tags(const Fields& tags) {
  if (tags.size() > kTagCountMax) return fault(kInvalidTag, "an object has at most 10 tags");
  for (const auto& [name, value] : tags) {
    const bool is_text = as_one_line(name) == name && as_one_line(value) == value;
    if (!is_text || name.empty() || character_count(name) > 128 || character_count(value) > 256)
      return fault(kInvalidTag, "a tag has a key of 1 to 128 characters, and a value of up to 256");
  }
  return {};
}

Result<Fields> tags_of(const Head& head) {
  std::optional<Fields> tags = parse_query(head.field("x-amz-tagging").value_or(""));
  if (!tags) return fault(kInvalidArgument, "x-amz-tagging is written like a query, with each key once");
  MENDFS_TRY_VOID(check_tags(*tags));
  return std::move(*tags);
}

/// One byte says how long a checksum is. Then comes each part's size, little-endian, and its checksum.
std::string write_parts(const std::vector<PartSummary>& parts) {
  std::size_t checksum_size = parts.empty() ? 0 : parts.front().checksum.size();
  for (const PartSummary& part : parts)
    if (part.checksum.size() != checksum_size) checksum_size = 0;
  if (checksum_size > 255 || parts.size() * (kPartSizeBytes + checksum_size) > kPartsTextMax) checksum_size = 0;
  std::string text(1, static_cast<char>(checksum_size));
  for (const PartSummary& part : parts) {
    for (std::size_t i = 0; i < kPartSizeBytes; ++i) text.push_back(static_cast<char>(part.size >> (8 * i)));
    text.append(part.checksum, 0, checksum_size);
  }
  return text;
}

std::vector<PartSummary> read_parts(std::string_view text, std::uint64_t size) {
  if (text.empty()) return {};
  const std::size_t step = kPartSizeBytes + static_cast<unsigned char>(text.front());
  std::vector<PartSummary> parts;
  std::uint64_t sum = 0;
  for (text.remove_prefix(1); text.size() >= step; text.remove_prefix(step)) {
    PartSummary& part = parts.emplace_back();
    for (std::size_t i = 0; i < kPartSizeBytes; ++i)
      part.size |= std::uint64_t{static_cast<unsigned char>(text[i])} << (8 * i);
    part.checksum = text.substr(kPartSizeBytes, step - kPartSizeBytes);
    sum += part.size;
  }
  if (sum != size) parts.clear();
  return parts;
}

}  // namespace mendfs::gateway::s3
