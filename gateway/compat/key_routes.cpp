// Keys and their values: each value is a file with JSON in the folder .keys, named by its key.
#include <utility>

#include "gateway/compat/store_routes.h"
#include "gateway/files/beside_loop.h"
#include "gateway/http/text_source.h"
#include "gateway/site/json_text.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kValueSizeMax = 4u << 20;
/// To look through more JSON than this takes longer than to ask another core.
constexpr std::size_t kParsedHereMax = 16u << 10;
/// Longer keys are shortened to it. It never changes: their files are stored under these names.
constexpr std::size_t kKeyFileNameSizeMax = 255;

Result<Path> path_of_key(const Backend& backend, const std::string& key) {
  if (key.empty()) return Error{ErrorCode::InvalidArgument, "the key is missing: it stands behind /api/kv/"};
  Path path = backend.files.path_of(kKeysFolder);
  path.push_back(file_name_of_key(key));
  return path;
}

using Look = Result<std::string> (*)(std::string_view text);

Task<Result<std::string>> look_at(Backend* backend, std::string text, Look look) {
  if (text.size() <= kParsedHereMax) co_return look(text);
  std::function<Result<std::string>()> work = [look, own = std::move(text)] { return look(own); };
  co_return co_await beside_loop(backend->tree.loop(), backend->threads, std::move(work));
}

/// Somebody may have written the file with an editor.
Result<std::string> answer_of_file(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (!is_json(text)) return Error{ErrorCode::Internal, "the file of this key holds no JSON"};
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  return std::string("{\"value\":").append(text).append("}\n");
}

Result<std::string> value_of_body(std::string_view body) {
  const std::string_view value = json_of_member(body, "value").value_or("null");
  if (value != "null" && value != "\"\"") return std::string(value);
  return Error{ErrorCode::InvalidArgument, "the value is missing: send JSON such as {\"value\": \"text\"}"};
}

Answer get_value(const Request* request, Backend* backend, std::string key) {
  MENDFS_CO_TRY(Path path, path_of_key(*backend, key));
  Result<OpenFile> opened = co_await backend->tree.open(std::move(path));
  if (opened.code() == ErrorCode::NotFound) co_return error_reply(404, "There is no such key.");
  MENDFS_CO_TRY(const OpenFile file, std::move(opened));
  if (file.attributes.size > kValueSizeMax) co_return error_reply(500, "The file of this key has more than 4 MiB.");
  Reply reply;
  reply.fields = validator_fields(file.validators, backend->tree.loop().wall_now());
  MENDFS_CO_TRY(const bool is_known, condition_of(*request).is_known(file.validators));
  if (is_known) co_return Reply{304, std::move(reply.fields), ""};
  MENDFS_CO_TRY(const Buffer text, co_await backend->tree.read(&file, 0, kValueSizeMax));
  MENDFS_CO_TRY(reply.body, co_await look_at(backend, std::string(text_of(text.view())), &answer_of_file));
  co_return std::move(reply).with("Content-Type", "application/json");
}

Answer put_value(Exchange& exchange, Backend* backend, std::string key) {
  MENDFS_CO_TRY(Path path, path_of_key(*backend, key));
  MENDFS_CO_TRY(std::string body, co_await read_text(exchange, kValueSizeMax));
  MENDFS_CO_TRY(std::string value, co_await look_at(backend, std::move(body), &value_of_body));
  MENDFS_CO_TRY_VOID(co_await backend->files.folder_for(Quorum::Two));
  TextSource content(std::move(value));
  Condition condition = condition_of(exchange.request());
  MENDFS_CO_TRY(const Stored stored, co_await backend->uploads.store(std::move(path), content, std::move(condition)));
  co_return json_reply({{"status", "success"}}).with("ETag", tag_of(stored.attributes));
}

/// A key that is gone already is what was asked for. Else it takes as many servers as to store it.
Answer delete_value(const Request* request, Backend* backend, std::string key) {
  MENDFS_CO_TRY(Path path, path_of_key(*backend, key));
  const Result<protocol::Attributes> file = co_await backend->tree.find(path);
  if (file && !backend->tree.is_writable(file->layout, {0, file->size}))
    co_return Error{ErrorCode::Unavailable, "too few servers of the filesystem are there; try again"};
  const Condition condition = condition_of(*request);
  Result<void> removed = co_await backend->tree.remove(std::move(path), condition);
  if (removed.code() == ErrorCode::NotFound) removed = condition.check(std::nullopt);
  MENDFS_CO_TRY_VOID(removed);
  co_return json_reply({{"status", "success"}});
}

}  // namespace

std::string file_name_of_key(const std::string& key) {
  std::string name = encode_percent(key);
  const std::string digest = "+" + id_of_name(key);
  if (name.size() > kKeyFileNameSizeMax) return name.substr(0, kKeyFileNameSizeMax - digest.size()) + digest;
  // This takes in more names than drafts have, but stored keys depend on it.
  const bool is_like_draft = name.starts_with(".upload-") && name.size() == 24;
  if (!check_name(name) || is_like_draft) name.replace(0, 1, "%2E");
  return name;
}

void add_key_routes(Routes& routes, Backend& backend) {
  Backend* const shared = &backend;
  routes.add("GET", "/api/kv/***", [=](Exchange& exchange, Arguments key) {
    return get_value(&exchange.request(), shared, std::move(key[0]));
  });
  routes.add("PUT", "/api/kv/***",
             [=](Exchange& exchange, Arguments key) { return put_value(exchange, shared, std::move(key[0])); });
  routes.add("DELETE", "/api/kv/***", [=](Exchange& exchange, Arguments key) {
    return delete_value(&exchange.request(), shared, std::move(key[0]));
  });
}

}  // namespace mendfs::gateway
