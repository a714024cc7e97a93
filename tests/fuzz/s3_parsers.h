// Gives any bytes to all parsers of S3. What passes must survive being written and parsed again.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/text.h"
#include "gateway/s3/wire/chunk_decoder.h"
#include "gateway/s3/wire/cors.h"
#include "gateway/s3/wire/documents.h"
#include "gateway/s3/wire/keys.h"
#include "gateway/s3/wire/record.h"

namespace mendfs::gateway::s3 {

/// The data and the checksum in the trailer, of a body that comes in pieces of this size.
inline Result<std::string> decode_in_pieces(ChunkDecoder decoder, std::string body, std::size_t piece_size) {
  std::string data;
  for (std::size_t at = 0; at < body.size(); at += piece_size) {
    MENDFS_TRY(const std::size_t size, decoder.decode({body.data() + at, std::min(piece_size, body.size() - at)}));
    data.append(body, at, size);
  }
  MENDFS_TRY(const std::string checksum, decoder.finish());
  return data + checksum;
}

/// The first line is the method and the target. Fields follow, and after an empty line `text` keeps the body.
inline Request take_request(std::string_view& text) {
  Request request;
  std::string_view line = take_until(text, '\n');
  request.method = take_until(line, ' ');
  request.path = take_until(line, '?');
  request.query = line;
  for (line = take_until(text, '\n'); !line.empty(); line = take_until(text, '\n'))
    request.fields.push_back({std::string(take_until(line, ':')), std::string(line)});
  return request;
}

inline void parse_as_bodies(std::string_view text) {
  (void)parse_part_list(text);
  (void)parse_deletions(text);
  (void)parse_location(text);
  (void)parse_tags(text);
  (void)parse_cors(text);
  (void)read_parts(text, text.size());
  const std::string record = write_record(read_record(text, "1-1"));
  MENDFS_ASSERT(write_record(read_record(record, "1-1")) == record);
  MENDFS_ASSERT(from_base64(to_base64(text)) == text && from_hex(to_hex(text)) == text);
  (void)from_base64(text);
  if (const std::optional<Fields> query = parse_query(text)) MENDFS_ASSERT(parse_query(write_query(*query)) == query);
}

inline void parse_as_request(std::string_view text) {
  constexpr std::int64_t kNow = 1'369'353'600;  // 20130524T000000Z
  Result<Head> head = head_of(take_request(text));
  parse_as_bodies(text);
  if (!head) return;
  const Result<Claim> claim = claim_of(*head, kNow);
  if (claim) MENDFS_ASSERT(!verify(*head, *claim, "a secret that no input knows").ok());
  take_fields_from_query(*head);
  (void)check_fields(*head);
  (void)metadata_of(*head);
  (void)tags_of(*head);
  (void)copy_source_of(head->field("x-amz-copy-source").value_or(""));
  if (const Result<ByteRange> range = copy_range_of(head->field("x-amz-copy-source-range"), 100))
    MENDFS_ASSERT(range->offset <= 100 && range->size <= 100 - range->offset);
  const std::string shown = as_key(head->key);
  MENDFS_ASSERT(as_utf8(shown) == shown && as_names(shown) == head->key);
  if (const Result<Key> key = key_of("b", head->key)) {
    std::string joined;
    for (const std::string& name : key->path) joined.append(check_name(name).ok() ? name : "").append("/");
    MENDFS_ASSERT(joined == "b/" + as_names(head->key) + (key->is_folder ? "" : "/"));
  }
  const Result<Payload> payload = payload_of(*head);
  if (!payload) return;
  const Result<std::string> whole = decode_in_pieces({*payload, {}}, std::string(text), text.size());
  const Result<std::string> in_pieces = decode_in_pieces({*payload, {}}, std::string(text), 3);
  MENDFS_ASSERT(whole ? in_pieces && *whole == *in_pieces : !in_pieces);
}

}  // namespace mendfs::gateway::s3
