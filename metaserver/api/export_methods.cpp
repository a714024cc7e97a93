#include "metaserver/api/export_methods.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "answers/checkpoints.h"
#include "env/future.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

/// As long as there is a view, the store keeps what is overwritten.
constexpr auto kExportIdleMax = std::chrono::minutes(1);
constexpr std::size_t kExportsMax = 8;

}  // namespace

void ExportMethods::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "checkpoint.export",
               .signature = "s:",
               .help =
                   "checkpoint.export(): fixes the metadata as it is now, for checkpoint.read. The answer is an id, "
                   "which ends after a minute without a read",
               .handler = [this](const std::vector<rpc::Value>&) { return begin(); }});
  methods.add({.name = "checkpoint.read",
               .signature = "S:ss,S:si",
               .help =
                   "checkpoint.read(id, offset): the next bytes of an export's file. Begin with 0, and go on behind "
                   "them until is_last. Example: checkpoint.read(id, 0) -> {'bytes': b'...', 'is_last': False}",
               .handler = [this](std::vector<rpc::Value> parameters) { return read(std::move(parameters)); }});
}

Task<Result<rpc::Value>> ExportMethods::begin() {
  Export begun;
  MENDFS_CO_TRY(begun.source, co_await StateExport::begin(leading_));
  leading_.env.log.info("the metadata is exported index={}", begun.source->head().index);
  // Exports whose callers were killed must not keep a new one out.
  const auto last_asked = [](const auto& entry) { return entry.second->asked; };
  if (exports_.size() >= kExportsMax) exports_.erase(std::ranges::min_element(exports_, std::less<>(), last_asked));
  const std::string id = to_string(Uuid{leading_.env.random.next(), leading_.env.random.next()});
  begun.asked = leading_.loop.now();
  exports_.emplace(id, std::make_shared<Export>(std::move(begun)));
  scope_.spawn(forget_when_idle(id));
  co_return rpc::Value(id);
}

Task<Result<rpc::Value>> ExportMethods::read(std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(const std::string id, rpc::as_text(parameters, 0, "id"));
  MENDFS_CO_TRY(const std::uint64_t offset, rpc::as_integer(parameters, 1, "offset"));
  const Mutex::Lock turn = co_await turn_.lock();
  co_await turn_for_long(leading_.loop);
  const auto found = exports_.find(id);
  if (found == exports_.end())
    co_return Error{ErrorCode::NotFound,
                    "the export was cancelled: the leader has changed, the export stalled for a minute, or too many "
                    "run at once. Start it again"};
  const std::shared_ptr<Export> held = found->second;
  Export& out = *held;
  if (offset < out.offset || offset - out.offset > out.bytes.size())
    co_return Error{ErrorCode::InvalidArgument, "an export is read in order: go on behind the bytes that you have"};
  out.asked = leading_.loop.now();
  out.bytes.erase(0, offset - std::exchange(out.offset, offset));
  if (!out.source->is_done() && out.bytes.size() < StateExport::kPieceSize) {
    const Result<std::string> piece = co_await out.source->next();
    if (!piece.ok()) {
      exports_.erase(id);
      co_return piece.error();
    }
    out.bytes += *piece;
  }
  rpc::Bytes bytes{out.bytes.substr(0, 2 * StateExport::kPieceSize)};
  answers::ExportPiece answer;
  answer.is_last = out.source->is_done() && bytes.bytes.size() == out.bytes.size();
  answer.bytes = std::move(bytes);
  co_return rpc::to_value(answer);
}

Task<void> ExportMethods::forget_when_idle(std::string id) {
  for (auto found = exports_.find(id); found != exports_.end(); found = exports_.find(id)) {
    const Time end = found->second->asked + kExportIdleMax;
    if (leading_.loop.now() >= end) break;
    co_await sleep_until(leading_.loop, end);
  }
  exports_.erase(id);
}

}  // namespace mendfs::metaserver
