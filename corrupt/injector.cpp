#include "corrupt/injector.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "env/addresses.h"
#include "protocol/common/timing.h"
#include "protocol/meta/layout_value.h"
#include "rpc/arguments.h"
#include "rpc/client.h"

namespace mendfs::corrupt {
namespace {

Error not_understood(const char* name) {
  return {ErrorCode::Malformed, fmt::format("the server's answer has no proper member '{}': another version?", name)};
}

const rpc::Value* member_of(const rpc::Value& value, const char* name) {
  const auto* members = value.get<rpc::Struct>();
  if (members == nullptr) return nullptr;
  const auto found = members->find(name);
  return found == members->end() ? nullptr : &found->second;
}

Result<std::uint64_t> integer_of(const rpc::Value& value, const char* name) {
  const rpc::Value* member = member_of(value, name);
  if (member == nullptr) return not_understood(name);
  return rpc::as_integer({*member}, 0, name);
}

Result<std::uint32_t> small_integer_of(const rpc::Value& value, const char* name) {
  MENDFS_TRY(const std::uint64_t number, integer_of(value, name));
  if (number > UINT32_MAX) return not_understood(name);
  return static_cast<std::uint32_t>(number);
}

Result<std::string> text_member(const rpc::Value& value, const char* name) {
  const rpc::Value* member = member_of(value, name);
  if (member == nullptr) return not_understood(name);
  return rpc::as_text({*member}, 0, name);
}

Result<const rpc::Array*> array_member(const rpc::Value& value, const char* name) {
  const rpc::Value* member = member_of(value, name);
  const auto* list = member == nullptr ? nullptr : member->get<rpc::Array>();
  if (list == nullptr) return not_understood(name);
  return list;
}

Result<std::vector<Slot>> parse_holders(const rpc::Value& column, std::size_t server_count) {
  const auto* list = column.get<rpc::Array>();
  if (list == nullptr) return not_understood("holders");
  std::vector<Slot> slots;
  for (std::size_t i = 0; i < list->size(); ++i) {
    MENDFS_TRY(const std::uint64_t slot, rpc::as_integer(*list, i, "holders"));
    if (slot >= server_count) return not_understood("holders");
    slots.push_back(static_cast<Slot>(slot));
  }
  return slots;
}

Result<LocatedFile> parse_located(const rpc::Value& value) {
  LocatedFile file;
  MENDFS_TRY(file.inode, integer_of(value, "inode"));
  MENDFS_TRY(file.size, integer_of(value, "size"));
  MENDFS_TRY(file.data_number, integer_of(value, "data_number"));
  MENDFS_TRY(file.layout, protocol::read_layout(*value.get<rpc::Struct>()));
  MENDFS_TRY(const rpc::Array* const layers, array_member(value, "layers"));
  for (const rpc::Value& entry : *layers) {
    Layer& layer = file.below.emplace_back();
    MENDFS_TRY(layer.number, integer_of(entry, "data_number"));
    MENDFS_TRY(layer.limit, integer_of(entry, "limit"));
  }
  MENDFS_TRY(const rpc::Array* const addresses, array_member(value, "addresses"));
  for (std::size_t i = 0; i < addresses->size(); ++i) {
    MENDFS_TRY(std::string address, rpc::as_text(*addresses, i, "addresses"));
    file.addresses.push_back(std::move(address));
  }
  MENDFS_TRY(const rpc::Array* const columns, array_member(value, "holders"));
  if (columns->size() != file.layout.slot_count) return not_understood("holders");
  for (const rpc::Value& column : *columns) {
    MENDFS_TRY(std::vector<Slot> slots, parse_holders(column, file.addresses.size()));
    file.holders.push_back(std::move(slots));
  }
  return file;
}

/// Holes, copies that are damaged already, and those of a server that holds them no more are nothing to damage.
/// Blocks that are in `seen` are hidden by a higher layer; the others are added.
Result<std::vector<StoredBlock>> parse_stored(const rpc::Value& value, std::set<BlockIndex>& seen) {
  const auto* list = value.get<rpc::Array>();
  if (list == nullptr) return not_understood("block");
  std::vector<StoredBlock> stored;
  for (const rpc::Value& entry : *list) {
    MENDFS_TRY(const std::string state, text_member(entry, "state"));
    StoredBlock block;
    MENDFS_TRY(block.block, integer_of(entry, "block"));
    if (state == "absent" || !seen.insert(block.block).second) continue;
    if (state != "data" || member_of(entry, "copy") == nullptr) continue;
    MENDFS_TRY(block.copy, small_integer_of(entry, "copy"));
    stored.push_back(block);
  }
  return stored;
}

}  // namespace

Task<Result<rpc::Value>> Injector::call(Address server, std::string method, std::vector<rpc::Value> parameters) {
  const Time deadline = loop_.now() + timing::kMetaCallTimeout;
  co_return co_await rpc::call(network_, std::move(server), std::move(method), std::move(parameters), deadline);
}

Task<Result<void>> Injector::introduce() {
  std::vector<rpc::Value> nothing;
  auto identity = co_await call(dataserver_, "node.identity", std::move(nothing));
  if (!identity.ok()) co_return identity.error();
  const rpc::Value* adopted = member_of(*identity, "adopted");
  if (adopted == nullptr) co_return not_understood("adopted");
  if (const bool* is_adopted = adopted->get<bool>(); is_adopted == nullptr || !*is_adopted) {
    co_return Error{ErrorCode::NotFound,
                    fmt::format("the dataserver {} belongs to no filesystem yet: mount once", to_string(dataserver_))};
  }
  MENDFS_CO_TRY(slot_, small_integer_of(*identity, "slot"));
  MENDFS_CO_TRY(const std::string metaservers, text_member(*identity, "metaservers"));
  MENDFS_CO_TRY(std::vector<Address> addresses, parse_addresses(metaservers));
  metaservers_.emplace(loop_, network_, std::move(addresses));
  co_return Result<void>();
}

Task<Result<LocatedFile>> Injector::locate(std::string path) {
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(path)};
  auto answer = co_await metaservers_->call("ns.locate", std::move(parameters), timing::kMetaCallTimeout);
  if (!answer.ok()) {
    co_return Error{answer.error().code, fmt::format("{}: {}", path, answer.error().message)};
  }
  MENDFS_CO_TRY(LocatedFile file, parse_located(*answer));
  if (slot_ >= file.addresses.size()) co_return not_understood("addresses");
  co_return file;
}

/// Of all layers, those that a read of the file gets.
Task<Result<std::vector<StoredBlock>>> Injector::list(const LocatedFile* file, Window window) {
  std::vector<Layer> layers{{file->data_number, {}, kEndless}};
  layers.insert(layers.end(), file->below.begin(), file->below.end());
  std::vector<StoredBlock> shown;
  std::set<BlockIndex> seen;
  std::uint64_t limit = kEndless;
  for (const Layer& layer : layers) {
    limit = std::min(limit, layer.limit);
    std::vector<rpc::Value> parameters{std::to_string(layer.number), std::to_string(window.first),
                                       static_cast<std::int64_t>(window.count)};
    auto answer = co_await call(dataserver_, "block.list", std::move(parameters));
    if (!answer.ok()) co_return answer.error();
    MENDFS_CO_TRY(const std::vector<StoredBlock> stored, parse_stored(*answer, seen));
    for (const StoredBlock& block : stored)
      if (block.block * file->layout.block_size < limit) shown.push_back({block.block, block.copy, layer.number});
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
  auto answer = co_await call(dataserver_, "block.corrupt", std::move(parameters));
  if (!answer.ok()) co_return answer.error();
  Damaged damaged;
  damaged.mode = std::move(mode);
  damaged.slot = slot_;
  damaged.server = to_string(dataserver_);
  damaged.inode = file.inode;
  damaged.block = *chosen;
  damaged.block_size = file.layout.block_size;
  MENDFS_CO_TRY(damaged.byte, small_integer_of(*answer, "byte"));
  MENDFS_CO_TRY(damaged.old_value, small_integer_of(*answer, "old"));
  MENDFS_CO_TRY(damaged.new_value, small_integer_of(*answer, "new"));
  MENDFS_CO_TRY(damaged.place, text_member(*answer, "what"));
  co_return damaged;
}

}  // namespace mendfs::corrupt
