#include "protocol/meta/layout_value.h"

#include "block/placement.h"
#include "rpc/arguments.h"

namespace mendfs::protocol {
namespace {

Result<std::uint64_t> integer_in(const rpc::Struct& members, const char* name) {
  const auto member = members.find(name);
  if (member == members.end()) return Error{ErrorCode::InvalidArgument, std::string("there is no member ") + name};
  return rpc::as_integer({member->second}, 0, name);
}

Result<std::uint32_t> small_integer_in(const rpc::Struct& members, const char* name) {
  MENDFS_TRY(const std::uint64_t value, integer_in(members, name));
  if (value > UINT32_MAX) return Error{ErrorCode::InvalidArgument, std::string(name) + " is too large"};
  return static_cast<std::uint32_t>(value);
}

}  // namespace

Result<Layout> read_layout(const rpc::Struct& members) {
  Layout layout;
  MENDFS_TRY(layout.ring, integer_in(members, "ring"));
  MENDFS_TRY(layout.start, small_integer_in(members, "start"));
  MENDFS_TRY(layout.slot_count, small_integer_in(members, "slot_count"));
  MENDFS_TRY(layout.block_size, small_integer_in(members, "block_size"));
  MENDFS_TRY(layout.copy_count, small_integer_in(members, "copy_count"));
  if (members.contains("stripe_blocks")) {
    MENDFS_TRY(layout.stripe_blocks, small_integer_in(members, "stripe_blocks"));
  }
  MENDFS_TRY_VOID(check_layout(layout));
  return layout;
}

}  // namespace mendfs::protocol
