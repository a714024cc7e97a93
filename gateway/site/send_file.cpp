#include "gateway/site/send_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "gateway/files/send_bytes.h"
#include "gateway/http/date.h"
#include "gateway/http/media_type.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

std::vector<Field> fields_of(const OpenFile& file, const std::string& file_name, WallTime now) {
  std::vector<Field> fields = validator_fields(file.validators, now);
  add_type_fields(fields, file_name);
  fields.push_back({"Content-Disposition", attachment(file_name)});
  fields.push_back({"Accept-Ranges", "bytes"});
  return fields;
}

/// A range of a file that has changed since the client got the rest of it is of no use, and a date is too coarse to
/// tell. HEAD knows no ranges (RFC 9110, 14.2).
Wanted wanted_of(const Request& request, const OpenFile& file) {
  const bool is_the_same = request.find("If-Range").value_or(file.validators.tag) == file.validators.tag;
  if (!is_the_same || request.method != "GET") return wanted_range(std::nullopt, file.attributes.size);
  return wanted_range(request.find("Range"), file.attributes.size);
}

}  // namespace

std::vector<Field> validator_fields(const Validators& validators, WallTime now) {
  // No date may lie in the future (RFC 9110, 8.8.2.1). Caches must ask each time, however old the file is.
  return {{"ETag", validators.tag},
          {"Last-Modified", write_date(std::min(validators.modified, second_of(now)))},
          {"Cache-Control", "no-cache"}};
}

Answer send_json(Exchange& exchange, ByteSource& source) {
  std::vector<Field> fields = json_reply({}).fields;
  MENDFS_CO_TRY_VOID(co_await exchange.answer(200, std::move(fields), source));
  co_return Reply{};
}

Answer send_file(Exchange& exchange, Tree& tree, OpenFile file, std::string file_name) {
  const protocol::Attributes& attributes = file.attributes;
  std::vector<Field> fields = fields_of(file, file_name, tree.loop().wall_now());
  MENDFS_CO_TRY(const bool is_known, condition_of(exchange.request()).is_known(file.validators));
  if (is_known) co_return Reply{304, std::move(fields), ""};

  const Wanted wanted = wanted_of(exchange.request(), file);
  if (wanted.kind == RangeKind::Unsatisfiable) {
    co_return error_reply(416, "The file is shorter than that.")
        .with("Content-Range", fmt::format("bytes */{}", attributes.size));
  }
  const auto [begin, size] = wanted.bytes;
  if (wanted.kind == RangeKind::Part)
    fields.push_back({"Content-Range", fmt::format("bytes {}-{}/{}", begin, begin + size - 1, attributes.size)});
  const unsigned status = wanted.kind == RangeKind::Part ? 206 : 200;
  // Whoever does not want what a cache has gets what the servers have.
  if (exchange.request().find("Cache-Control").value_or("").find("no-cache") != std::string::npos)
    tree.forget(attributes.inode);
  MENDFS_CO_TRY_VOID(co_await send_bytes(exchange, status, std::move(fields), tree, &file, wanted.bytes));
  co_return Reply{};
}

}  // namespace mendfs::gateway
