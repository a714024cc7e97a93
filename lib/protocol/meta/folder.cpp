#include "protocol/meta/folder.h"

#include <type_traits>
#include <utility>

namespace mendfs::protocol {
namespace {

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
  v("after", request.after);
  const auto arguments = [&]<class Operation>(Operation& operation) {
    if constexpr (!std::is_empty_v<Operation>) operation.fields(v);
  };
  std::visit(arguments, request.operation);
}

}  // namespace

folder_op::Traits FolderRequest::traits() const {
  return std::visit([]<class Operation>(const Operation&) { return Operation::kTraits; }, operation);
}

void FolderRequest::fields(Packer& packer) { fields_of_request(packer, *this); }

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
  use_level(answer.level);
  if (answer.code != ErrorCode::Ok) return Error{answer.code, std::move(answer.message)};
  return unpack<FolderReply>(answer.body);
}

}  // namespace mendfs::protocol
