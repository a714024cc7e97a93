#include "corrupt/injector.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "answers/blocks.h"
#include "answers/dataserver_status.h"
#include "answers/files.h"
#include "env/addresses.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"
#include "rpc/client.h"

namespace mendfs::corrupt {
namespace {

LocatedFile file_at(const answers::FileLocation& location) {
  LocatedFile file;
  file.inode = location.stat.inode;
  file.size = location.stat.size;
  file.data_number = location.data_number;
  file.layout = location.layout;
  for (const answers::FileLayer& layer : location.layers) file.below.push_back({layer.data_number, {}, layer.limit});
  file.addresses = location.addresses;
  file.holders = location.holders;
  return file;
}

}  // namespace

Task<Result<rpc::Value>> Injector::call(std::string method, std::vector<rpc::Value> parameters) {
  const Time deadline = loop_.now() + timing::kMetaCallTimeout;
  co_return co_await rpc::call(network_, dataserver_, std::move(method), std::move(parameters), deadline);
}

Task<Result<void>> Injector::introduce() {
  const auto answer = co_await call("node.identity", {});
  MENDFS_CO_TRY(const auto identity, rpc::from_answer<answers::DataserverIdentity>(answer));
  if (!identity.membership) {
    co_return Error{ErrorCode::NotFound,
                    fmt::format("the dataserver {} belongs to no filesystem yet: mount once", to_string(dataserver_))};
  }
  slot_ = identity.membership->slot;
  MENDFS_CO_TRY(std::vector<Address> addresses, parse_addresses(identity.membership->metaservers));
  metaservers_.emplace(loop_, network_, std::move(addresses));
  co_return Result<void>();
}

Task<Result<LocatedFile>> Injector::locate(std::string path) {
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(path)};
  auto answer = co_await metaservers_->call("ns.locate", std::move(parameters), timing::kMetaCallTimeout);
  if (!answer.ok()) {
    co_return Error{answer.error().code, fmt::format("{}: {}", path, answer.error().message)};
  }
  MENDFS_CO_TRY(const auto location, rpc::from_value<answers::FileLocation>(*answer));
  if (!location.is_valid() || slot_ >= location.addresses.size())
    co_return Error{ErrorCode::Malformed, "the metaserver does not say where the file is: another version?"};
  co_return file_at(location);
}

/// Of all layers, those that a read of the file gets. Holes, copies that are damaged already, and those of a server
/// that holds them no more are nothing to damage.
Task<Result<std::vector<StoredBlock>>> Injector::list(const LocatedFile* file, Window window) {
  std::vector<Layer> layers{{file->data_number, {}, kEndless}};
  layers.insert(layers.end(), file->below.begin(), file->below.end());
  std::vector<StoredBlock> shown;
  std::set<BlockIndex> seen;  // These are hidden by a higher layer.
  std::uint64_t limit = kEndless;
  for (const Layer& layer : layers) {
    limit = std::min(limit, layer.limit);
    std::vector<rpc::Value> parameters{std::to_string(layer.number), std::to_string(window.first),
                                       static_cast<std::int64_t>(window.count)};
    auto answer = co_await call("block.list", std::move(parameters));
    MENDFS_CO_TRY(const auto listed, rpc::from_answer<std::vector<answers::Block>>(answer));
    for (const answers::Block& entry : listed) {
      if (entry.state == "absent" || !seen.insert(entry.block).second) continue;
      if (entry.state == "data" && entry.copy && entry.block * file->layout.block_size < limit)
        shown.push_back({entry.block, *entry.copy, layer.number});
    }
  }
  co_return shown;
}

Task<Result<Damaged>> Injector::damage(LocatedFile file, Wish wish, std::string mode, std::uint64_t seed) {
  std::optional<StoredBlock> chosen;
  const std::vector<Window> windows = windows_of(file, wish, seed);
  for (std::size_t i = 0; i < windows.size() && !chosen; ++i) {
    MENDFS_CO_TRY(const std::vector<StoredBlock> stored, co_await list(&file, windows[i]));
    chosen = choose_block(file, stored, wish, seed);
  }
  if (!chosen) co_return explain_absence(file, slot_, wish);

  std::vector<rpc::Value> parameters{std::to_string(chosen->data_number), std::to_string(chosen->block), mode,
                                     std::to_string(seed)};
  auto answer = co_await call("block.corrupt", std::move(parameters));
  MENDFS_CO_TRY(const auto done, rpc::from_answer<answers::CorruptedBlock>(answer));
  Damaged damaged;
  damaged.mode = std::move(mode);
  damaged.slot = slot_;
  damaged.server = to_string(dataserver_);
  damaged.inode = file.inode;
  damaged.block = *chosen;
  damaged.block_size = file.layout.block_size;
  damaged.byte = done.byte;
  damaged.old_value = done.old_value;
  damaged.new_value = done.new_value;
  damaged.place = done.what;
  co_return damaged;
}

}  // namespace mendfs::corrupt
