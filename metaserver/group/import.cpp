#include "metaserver/group/import.h"

#include <utility>

#include "env/future.h"
#include "protocol/control/export_file.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kImportReadSize = 256u << 10;

Task<Result<std::string>> read_export_file(File* file, std::uint64_t offset) {
  MENDFS_CO_TRY(const Buffer bytes, co_await file->read(offset, kImportReadSize, Reading::Passing));
  co_return std::string(text_of(bytes));
}

}  // namespace

Task<Result<std::unique_ptr<Kv>>> import_state(Env& env, std::string file, std::string store) {
  MENDFS_CO_TRY(const std::unique_ptr<File> opened, env.disk.open(file, OpenMode::Existing));
  ExportSource source = [&opened](std::uint64_t offset) { return read_export_file(opened.get(), offset); };
  MENDFS_CO_TRY(Imported imported, co_await import_from(env, std::move(source), std::move(store)));
  co_return std::move(imported.kv);
}

Task<Result<Imported>> import_from(Env& env, ExportSource source, std::string store) {
  MENDFS_CO_TRY_VOID(env.kv.destroy(store));
  MENDFS_CO_TRY(std::unique_ptr<Kv> kv, env.kv.open(store));
  protocol::ExportReader reader;
  for (std::uint64_t offset = 0;;) {
    co_await turn_for_long(env.loop);
    MENDFS_CO_TRY(const std::string bytes, co_await source(offset));
    if (bytes.empty()) break;
    offset += bytes.size();
    MENDFS_CO_TRY(protocol::StatePiece piece, reader.feed(bytes));
    MENDFS_CO_TRY_VOID(protocol::write_state_piece(*kv, std::move(piece)));
    if (kv->unflushed_size() >= kImportUnflushedMax) MENDFS_CO_TRY_VOID(co_await kv->checkpoint());
  }
  MENDFS_CO_TRY(const protocol::ExportSummary summary, reader.finish());
  MENDFS_CO_TRY_VOID(co_await kv->checkpoint());
  Imported imported{std::move(kv), summary.head};
  co_return imported;
}

}  // namespace mendfs::metaserver
