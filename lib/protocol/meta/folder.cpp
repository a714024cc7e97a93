#include "protocol/meta/folder.h"

#include <type_traits>
#include <utility>

namespace mendfs::protocol {
namespace {

template <class Operation>
constexpr bool kListsArguments = requires(Operation operation, Packer packer) { operation.fields(packer); };

/// Each request carries the arguments of all operations of level 17. Those of other operations are empty.
struct FixedArguments {
  FolderSettings settings;
  bool all = false;
  std::uint64_t version = 0;
  std::string snapshot;
  std::string later_snapshot;
  Schedule schedule;

  // A swap serves both packing and unpacking.
  void swap_with(folder_op::Set& set) { std::swap(settings, set.settings); }
  void swap_with(folder_op::RestoreTrash& restore) { std::swap(all, restore.all); }
  void swap_with(folder_op::RestoreVersion& restore) {
    std::swap(version, restore.version);
    std::swap(snapshot, restore.snapshot);
  }
  void swap_with(folder_op::CompareSnapshots& compare) {
    std::swap(snapshot, compare.earlier);
    std::swap(later_snapshot, compare.later);
  }
  void swap_with(folder_op::CreateSnapshot& create) { std::swap(snapshot, create.name); }
  void swap_with(folder_op::DeleteSnapshot& remove) { std::swap(snapshot, remove.name); }
  void swap_with(folder_op::ScheduleSnapshots& set) { std::swap(schedule, set.schedule); }
  template <class Operation>
  void swap_with(Operation&) {
    static_assert(std::is_empty_v<Operation> || kListsArguments<Operation>, "list the arguments in a fields()");
  }
};

/// Unpacking refuses a number above kMax.
enum class OperationNumber : std::uint8_t { kMax = std::variant_size_v<FolderOperation> - 1 };

template <class... Operations>
void choose_operation(std::variant<Operations...>& operation, std::uint8_t number) {
  static_assert(((1ULL << Operations::kTraits.number) | ...) == (1ULL << sizeof...(Operations)) - 1,
                "each operation has a number of its own, and no number is skipped");
  ((Operations::kTraits.number == number ? void(operation.template emplace<Operations>()) : void()), ...);
}

template <class V>
void fields_of_request(V& v, FolderRequest& request) {
  auto number = static_cast<OperationNumber>(request.traits().number);
  v("call", request.call);
  v("operation", number);
  if constexpr (std::is_same_v<V, Unpacker>) choose_operation(request.operation, static_cast<std::uint8_t>(number));
  v("user", request.user);
  v("is_admin", request.is_admin);
  v("client", request.client);
  v("top", request.top);
  v("path", request.path);

  FixedArguments fixed;
  const auto swap_arguments = [&](auto& operation) { fixed.swap_with(operation); };
  std::visit(swap_arguments, request.operation);
  v("settings", fixed.settings);
  v("after", request.after);
  v("all", fixed.all);
  v("version", fixed.version);
  v("snapshot", fixed.snapshot);
  v("later_snapshot", fixed.later_snapshot);
  v("schedule", fixed.schedule);
  std::visit(swap_arguments, request.operation);

  const auto newer_arguments = [&]<class Operation>(Operation& operation) {
    if constexpr (kListsArguments<Operation>) operation.fields(v);
  };
  std::visit(newer_arguments, request.operation);
}

}  // namespace

folder_op::Traits FolderRequest::traits() const {
  return std::visit([]<class Operation>(const Operation&) { return Operation::kTraits; }, operation);
}

void FolderRequest::fields(Packer& packer) const {
  FolderRequest copy = *this;
  fields_of_request(packer, copy);
}

void FolderRequest::fields(Unpacker& unpacker) { fields_of_request(unpacker, *this); }

const char* to_string(TrashReason reason) {
  switch (reason) {
    case TrashReason::Deleted:
      return "deleted";
    case TrashReason::Replaced:
      return "replaced";
    case TrashReason::Truncated:
      return "truncated";
    case TrashReason::Snapshot:
      return "snapshot";
    case TrashReason::Orphaned:
      break;
  }
  return "orphaned";
}

std::string joined_path(const std::string& asked, const std::string& rest) {
  return asked == "/" && !rest.empty() ? rest : asked + rest;
}

std::string pack_answer(const Result<FolderReply>& reply) {
  MetaReply answer;
  answer.code = reply.code();
  if (reply.ok())
    answer.body = pack(*reply);
  else
    answer.message = reply.error().message.substr(0, kFolderReplySizeMax);
  return pack(answer);
}

Result<FolderReply> unpack_answer(std::string_view packed) {
  MENDFS_TRY(MetaReply answer, unpack<MetaReply>(packed));
  // Only a mount can answer like this, because `mend` asks no metaserver of such a level.
  if (answer.level < kPromisedLevel)
    return Error{ErrorCode::NotSupported,
                 "the mount runs a version of mendfs before 2.0.0, which this program cannot work with: unmount it, "
                 "upgrade all servers, and mount it again"};
  use_level(answer.level);
  if (answer.code != ErrorCode::Ok) return Error{answer.code, std::move(answer.message)};
  return unpack<FolderReply>(answer.body);
}

}  // namespace mendfs::protocol
