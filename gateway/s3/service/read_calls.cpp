#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/files/send_bytes.h"
#include "gateway/http/date.h"
#include "gateway/http/media_type.h"
#include "gateway/s3/service/call.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::uint32_t kPartsPerPageMax = 1000;
constexpr std::string_view kOverridePrefix = "response-";

/// The bytes of such an object may be newer than its record.
bool is_being_written(const Object& object) { return object.file && object.file->is_being_written; }

std::vector<Field> fields_of_object(const Call& call, const Object& object) {
  Fields metadata = object.record.metadata;
  if (!object.file) metadata.emplace("content-type", "application/x-directory");
  for (const auto& [name, value] : call.head.query)
    if (name.starts_with(kOverridePrefix)) metadata[name.substr(kOverridePrefix.size())] = value;
  std::vector<Field> fields{{"ETag", object.record.quoted_etag()},
                            {"Last-Modified", write_date(object.validators().modified)},
                            {"Accept-Ranges", "bytes"}};
  if (metadata.contains("content-type"))
    fields.push_back({"X-Content-Type-Options", "nosniff"});
  else
    add_type_fields(fields, call.head.key);
  for (const auto& [name, value] : metadata) fields.push_back({name, value});
  if (const std::optional<std::string> id = call.head.parameter("versionId"))
    fields.push_back({"x-amz-version-id", *id});
  if (!object.record.tags.empty()) fields.push_back({"x-amz-tagging-count", std::to_string(object.record.tags.size())});
  return fields;
}

/// The bytes that a request asks for.
struct Portion {
  Wanted wanted;
  Checksum checksum;
  std::size_t part_count = 0;  // if it asks for a part, and the object has some
};

Task<Result<Portion>> portion_of(Call* call, const Object* object) {
  Portion portion;
  const std::string tag = object->record.quoted_etag();
  const std::optional<std::string> range =
      call->head.field("if-range").value_or(tag) == tag ? call->head.field("range") : std::nullopt;
  portion.wanted = wanted_range(range, object->size());
  if (portion.wanted.kind == RangeKind::Whole) portion.checksum = object->record.checksum;
  const std::optional<std::string> part_number = call->head.parameter("partNumber");
  if (!part_number) co_return portion;
  if (range) co_return fault(kInvalidRequest, "a request has a Range or a partNumber, not both");
  MENDFS_CO_TRY(const std::vector<PartSummary> parts,
                co_await call->records.parts_of(object->attributes, object->record));
  const std::uint64_t number = number_of(*part_number).value_or(0);
  if (number == 0 || number > std::max<std::size_t>(parts.size(), 1))
    co_return fault(kInvalidPart, "the object has no such part");
  if (parts.empty()) co_return portion;
  portion.part_count = parts.size();
  portion.checksum.value = parts[number - 1].checksum;
  portion.wanted.bytes = {0, parts[number - 1].size};
  for (std::size_t i = 0; i + 1 < number; ++i) portion.wanted.bytes.offset += parts[i].size;
  if (portion.wanted.bytes.size > 0) portion.wanted.kind = RangeKind::Part;
  co_return portion;
}

/// Says which of some parts a page shows.
struct PartPage {
  std::uint32_t after = 0;
  std::uint32_t count_max = 0;

  void add_head(Document& document, std::uint32_t last, bool is_truncated) const {
    document.add_number("PartNumberMarker", after).add_number("NextPartNumberMarker", last);
    document.add_number("MaxParts", count_max).add_flag("IsTruncated", is_truncated && count_max > 0);
  }
};

Result<PartPage> part_page_of(const std::optional<std::string>& marker, const std::optional<std::string>& count) {
  PartPage page;
  MENDFS_TRY(page.after, count_of(marker.value_or("0"), kPartNumberMax));
  MENDFS_TRY(page.count_max, count_of(count, kPartsPerPageMax));
  return page;
}

}  // namespace

Outcome answer_get_object(Call& call) {
  MENDFS_CO_TRY(const Object object, co_await call.open_object());
  std::vector<Field> fields = fields_of_object(call, object);
  MENDFS_CO_TRY(const bool is_known, call.condition().is_known(object.validators()));
  if (is_known && !is_being_written(object)) co_return Reply{304, std::move(fields), ""};
  MENDFS_CO_TRY(const Portion portion, co_await portion_of(&call, &object));
  if (portion.wanted.kind == RangeKind::Unsatisfiable) {
    co_return error_reply(failure_of(fault(kInvalidRange, "the object is shorter than that")), call.request_id)
        .with("Content-Range", fmt::format("bytes */{}", object.size()));
  }
  const ByteRange bytes = portion.wanted.bytes;
  const unsigned status = portion.wanted.kind == RangeKind::Part ? 206 : 200;
  if (status == 206)
    fields.push_back(
        {"Content-Range", fmt::format("bytes {}-{}/{}", bytes.offset, bytes.offset + bytes.size - 1, object.size())});
  if (portion.part_count > 0) fields.push_back({"x-amz-mp-parts-count", std::to_string(portion.part_count)});
  if (lower_case(call.head.field("x-amz-checksum-mode").value_or("")) == "enabled" && !is_being_written(object))
    add_checksum_fields(fields, portion.checksum);
  if (!object.file) co_return Reply{status, std::move(fields), ""};
  fields.push_back({"x-amz-request-id", call.request_id});
  MENDFS_CO_TRY_VOID(co_await send_bytes(call.exchange, status, std::move(fields), call.tree, &*object.file, bytes));
  co_return Reply();
}

Outcome answer_get_attributes(Call& call) {
  MENDFS_CO_TRY(const PartPage page,
                part_page_of(call.head.field("x-amz-part-number-marker"), call.head.field("x-amz-max-parts")));
  MENDFS_CO_TRY(const Object object, co_await call.open_object());
  std::string names = "," + call.head.field("x-amz-object-attributes").value_or("") + ",";
  std::erase(names, ' ');
  const auto wants = [&names](const std::string& name) { return names.find("," + name + ",") != std::string::npos; };
  Checksum checksum = object.record.checksum;
  Document document("GetObjectAttributesResponse");
  if (wants("ETag")) document.add("ETag", object.record.etag);
  if (wants("StorageClass")) document.add("StorageClass", "STANDARD");
  if (wants("ObjectSize")) document.add_number("ObjectSize", object.size());
  if (wants("Checksum") && !checksum.value.empty())
    document.open("Checksum").add_checksum(checksum).add("ChecksumType", type_of(checksum)).close();
  MENDFS_CO_TRY(const std::vector<PartSummary> parts, co_await call.records.parts_of(object.attributes, object.record));
  if (wants("ObjectParts") && !parts.empty()) {
    const auto last = static_cast<std::uint32_t>(std::min<std::size_t>(page.after + page.count_max, parts.size()));
    document.open("ObjectParts").add_number("PartsCount", parts.size());
    page.add_head(document, last, last < parts.size());
    for (std::uint32_t i = page.after; i < last; ++i) {
      checksum.value = parts[i].checksum;
      document.open("Part")
          .add_number("PartNumber", i + 1)
          .add_number("Size", parts[i].size)
          .add_checksum(checksum)
          .close();
    }
  }
  co_return document.reply().with("Last-Modified", write_date(object.validators().modified));
}

Outcome answer_get_tags(Call& call) {
  MENDFS_CO_TRY(const Object object, co_await call.open_object());
  Document document("Tagging");
  document.open("TagSet");
  for (const auto& tag : object.record.tags)
    document.open("Tag").add("Key", tag.first).add("Value", tag.second).close();
  co_return document.reply();
}

Outcome answer_list_parts(Call& call) {
  const Head& head = call.head;
  MENDFS_CO_TRY(const PartPage page, part_page_of(head.parameter("part-number-marker"), head.parameter("max-parts")));
  MENDFS_CO_TRY(const Upload upload, co_await call.find_upload());
  MENDFS_CO_TRY(std::vector<Part> parts, co_await call.multipart.parts_of(&upload));
  std::erase_if(parts, [&](const Part& part) { return part.number <= page.after; });
  const bool is_truncated = parts.size() > page.count_max;
  if (is_truncated) parts.resize(page.count_max);
  Document document("ListPartsResult");
  document.add("Bucket", head.bucket).add("Key", head.key).add("UploadId", upload.id).add("StorageClass", "STANDARD");
  call.add_user(document, "Initiator");
  call.add_user(document);
  if (const std::optional<Algorithm> algorithm = upload.record.checksum.algorithm)
    document.add("ChecksumAlgorithm", name_of(*algorithm)).add("ChecksumType", type_of(upload.record.checksum));
  page.add_head(document, parts.empty() ? page.after : parts.back().number, is_truncated);
  for (const Part& part : parts) {
    document.open("Part").add_number("PartNumber", part.number).add("LastModified", write_time(part.attributes.mtime));
    document.add("ETag", part.record.quoted_etag())
        .add_number("Size", part.attributes.size)
        .add_checksum(part.record.checksum)
        .close();
  }
  co_return document.reply();
}

}  // namespace mendfs::gateway::s3
