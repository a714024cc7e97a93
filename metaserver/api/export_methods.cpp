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

/// A piece of this size holds the loop for some milliseconds.
constexpr std::size_t kExportPieceSize = 128u << 10;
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
  // Outdated names would bear the time of now, and take the place of the export that is needed.
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading_.names.cluster());
  if (!cluster)
    co_return Error{ErrorCode::NotFound, "this metaserver has no names yet: its first mount makes the filesystem"};
  protocol::ExportHead head;
  head.cluster = cluster->cluster;
  head.time = leading_.loop.wall_now();
  head.index = leading_.member.applied();
  MENDFS_CO_TRY(head.inode_count, leading_.names.inode_count());
  Export begun;
  MENDFS_CO_TRY(begun.view, leading_.member.view_state());
  begun.bytes = begun.writer.begin(head);
  // The export must have no change that a power cut could take back.
  MENDFS_CO_TRY_VOID(co_await leading_.member.sync(head.index));
  // Exports whose callers were killed must not keep a new one out.
  const auto last_asked = [](const auto& entry) { return entry.second->asked; };
  if (exports_.size() >= kExportsMax) exports_.erase(std::ranges::min_element(exports_, std::less<>(), last_asked));
  const std::string id = to_string(Uuid{leading_.env.random.next(), leading_.env.random.next()});
  begun.asked = leading_.loop.now();
  exports_.emplace(id, std::make_shared<Export>(std::move(begun)));
  scope_.spawn(forget_when_idle(id));
  leading_.env.log.info("the metadata is exported index={}", head.index);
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
                    "the export has ended: another metaserver leads, or it stood still for a minute, or too many run "
                    "at once. Begin it again"};
  const std::shared_ptr<Export> held = found->second;
  Export& out = *held;
  if (offset < out.offset || offset - out.offset > out.bytes.size())
    co_return Error{ErrorCode::InvalidArgument, "an export is read in order: go on behind the bytes that you have"};
  out.asked = leading_.loop.now();
  out.bytes.erase(0, offset - std::exchange(out.offset, offset));
  if (out.view && out.bytes.size() < kExportPieceSize) {
    const Result<protocol::StatePiece> piece = co_await out.view->read_piece(out.next_key, kExportPieceSize);
    if (!piece.ok()) {
      exports_.erase(id);
      co_return piece.error();
    }
    out.bytes += out.writer.add(*piece);
    if (out.next_key.empty()) {
      out.bytes += out.writer.end();
      out.view.reset();
    }
  }
  rpc::Bytes bytes{out.bytes.substr(0, 2 * kExportPieceSize)};
  answers::ExportPiece answer;
  answer.is_last = !out.view && bytes.bytes.size() == out.bytes.size();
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
