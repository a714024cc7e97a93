// Files as clients see them who think in chunks of 1 MiB.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "block/checksum.h"
#include "gateway/compat/store_routes.h"
#include "gateway/files/beside_loop.h"
#include "gateway/files/file_list.h"
#include "gateway/site/replies.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint32_t kChunkSize = 1u << 20;

std::uint64_t chunk_count(std::uint64_t size) { return (size + kChunkSize - 1) / kChunkSize; }

double in_seconds(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }

Json names_of(const std::vector<std::uint32_t>& slots) {
  Json names = Json::array();
  for (const std::uint32_t slot : slots) names.push_back(node_name(slot));
  return names;
}

Answer add_file(Exchange& exchange, Backend* backend) {
  MENDFS_CO_TRY(const FormFile file, co_await take_form_file(exchange, *backend, "", Quorum::Two));
  const Collection::Item& item = file.added.item;
  Json answer;
  answer["status"] = "success";
  answer["file_id"] = item.id;
  answer["filename"] = item.name;
  answer["size"] = item.attributes.size;
  answer["chunks"] = chunk_count(item.attributes.size);
  co_return json_reply(answer);
}

std::string quoted_id(const Collection::Item& item) { return write_json(item.id); }

Answer list_ids(Exchange& exchange, Backend* backend) {
  FileList list(backend->files, R"({"files":[)", &quoted_id, "]}\n");
  co_return co_await send_json(exchange, list);
}

Answer get_file(Exchange& exchange, Backend* backend, std::string id) {
  MENDFS_CO_TRY(const Collection::Item item, co_await backend->files.find(std::move(id)));
  MENDFS_CO_TRY(OpenFile file, co_await backend->tree.open(backend->files.path_of(item.name)));
  co_return co_await send_file(exchange, backend->tree, std::move(file), item.name);
}

Answer describe_file(Backend* backend, std::string id) {
  MENDFS_CO_TRY(const Collection::Item item, co_await backend->files.find(std::move(id)));
  const protocol::Attributes& attributes = item.attributes;
  Json answer;
  answer["filename"] = item.name;
  answer["size"] = attributes.size;
  answer["chunks"] = chunk_count(attributes.size);
  answer["upload_time"] = in_seconds(attributes.mtime);
  answer["nodes"] = names_of(slots_of(*backend, attributes, 0, attributes.size));
  co_return json_reply(answer);
}

/// A page is one chunk, which is read and hashed for it.
class ChunkList final : public PagedText {
 public:
  ChunkList(Backend& backend, const OpenFile& file, std::string id)
      : backend_(backend), file_(file), id_(std::move(id)) {}

 private:
  Task<Result<Page>> next_page() override {
    const std::uint64_t count = chunk_count(file_.attributes.size);
    Page page;
    page.text =
        index_ > 0 ? "," : fmt::format(R"({{"file_id":{},"total_chunks":{},"chunks":[)", write_json(id_), count);
    if (index_ < count) {
      MENDFS_CO_TRY(const Json chunk, co_await describe(index_));
      page.text.append(write_json(chunk));
    }
    page.is_last = ++index_ >= count;
    if (page.is_last) page.text.append("]}\n");
    co_return page;
  }

  Task<Result<Json>> describe(std::uint64_t index) {
    const std::uint64_t offset = index * kChunkSize;
    const auto size = static_cast<std::uint32_t>(std::min<std::uint64_t>(kChunkSize, file_.attributes.size - offset));
    MENDFS_CO_TRY(const Buffer bytes, co_await backend_.tree.read(&file_, offset, size));
    if (bytes.size() < size) co_return Error{ErrorCode::Unavailable, "the file was truncated meanwhile; try again"};
    std::function<Digest()> work = [bytes] { return sha256(bytes); };
    const Digest digest = co_await beside_loop(backend_.tree.loop(), backend_.threads, std::move(work));
    Json chunk;
    chunk["chunk_index"] = index;
    chunk["size"] = size;
    chunk["nodes"] = names_of(slots_of(backend_, file_.attributes, offset, size));
    chunk["timestamp"] = in_seconds(file_.attributes.mtime);
    chunk["hash"] = in_hex(digest);
    co_return chunk;
  }

  Backend& backend_;
  const OpenFile& file_;
  const std::string id_;
  std::uint64_t index_ = 0;
};

Answer list_chunks(Exchange& exchange, Backend* backend, std::string id) {
  MENDFS_CO_TRY(const Collection::Item item, co_await backend->files.find(std::move(id)));
  MENDFS_CO_TRY(const OpenFile file, co_await backend->tree.open(backend->files.path_of(item.name)));
  ChunkList list(*backend, file, item.id);
  co_return co_await send_json(exchange, list);
}

}  // namespace

void add_chunk_routes(Routes& routes, Backend& backend) {
  Backend* const shared = &backend;
  routes.add("POST", "/api/files", [=](Exchange& exchange, Arguments) { return add_file(exchange, shared); });
  routes.add("GET", "/api/files", [=](Exchange& exchange, Arguments) { return list_ids(exchange, shared); });
  routes.add("GET", "/api/files/*",
             [=](Exchange& exchange, Arguments names) { return get_file(exchange, shared, std::move(names[0])); });
  routes.add("GET", "/api/files/*/metadata",
             [=](Exchange&, Arguments names) { return describe_file(shared, std::move(names[0])); });
  routes.add("GET", "/api/files/*/chunks",
             [=](Exchange& exchange, Arguments names) { return list_chunks(exchange, shared, std::move(names[0])); });
}

}  // namespace mendfs::gateway
