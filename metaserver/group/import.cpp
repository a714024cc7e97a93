#include "metaserver/group/import.h"

#include <utility>

#include "env/future.h"
#include "protocol/control/export_file.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kImportReadSize = 256u << 10;
/// The store is flushed when so much of it is in memory.
constexpr std::size_t kImportUnflushedMax = 32u << 20;

}  // namespace

Task<Result<std::unique_ptr<Kv>>> import_state(Env& env, std::string file, std::string store) {
  MENDFS_CO_TRY(const std::unique_ptr<File> source, env.disk.open(file, OpenMode::Existing));
  MENDFS_CO_TRY_VOID(env.kv.destroy(store));
  MENDFS_CO_TRY(std::unique_ptr<Kv> kv, env.kv.open(store));
  protocol::ExportReader reader;
  for (std::uint64_t offset = 0;;) {
    co_await turn_for_long(env.loop);
    MENDFS_CO_TRY(const Buffer bytes, co_await source->read(offset, kImportReadSize, Reading::Passing));
    if (bytes.empty()) break;
    offset += bytes.size();
    MENDFS_CO_TRY(protocol::StatePiece piece, reader.feed(text_of(bytes)));
    MENDFS_CO_TRY_VOID(protocol::write_state_piece(*kv, std::move(piece)));
    if (kv->unflushed_size() >= kImportUnflushedMax) MENDFS_CO_TRY_VOID(co_await kv->checkpoint());
  }
  MENDFS_CO_TRY_VOID(reader.finish());
  MENDFS_CO_TRY_VOID(co_await kv->checkpoint());
  co_return kv;
}

}  // namespace mendfs::metaserver
