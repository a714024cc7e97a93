#include "mend/base/folder_calls.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "base/text.h"
#include "env/future.h"
#include "protocol/meta/folder_ioctl.h"

namespace mendfs::mend {
namespace {

using protocol::FolderReply;
using protocol::FolderRequest;

/// Returns the folders of its mount in which a path may begin, the highest first: what has had the name of a folder is
/// only seen from above.
Result<std::vector<std::filesystem::path>> tops_for(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> tops;
  std::optional<dev_t> device;
  for (std::filesystem::path at = path;; at = at.parent_path()) {
    struct stat status{};
    if (::stat(at.c_str(), &status) == 0) {
      if (device.value_or(status.st_dev) != status.st_dev) break;
      device = status.st_dev;
      if (S_ISDIR(status.st_mode)) tops.push_back(at);
    }
    if (!at.has_relative_path()) break;
  }
  if (tops.empty() || mount_around(tops.front().string()).empty())
    return Error{ErrorCode::InvalidArgument, "this leads out of the mount"};
  std::ranges::reverse(tops);
  return tops;
}

Result<FolderReply> ask_at(int folder, const std::string& packed) {
  const auto message = std::make_unique<protocol::FolderIoctl>();
  if (packed.size() > message->bytes.size()) return Error{ErrorCode::NameTooLong, "the path is too long"};
  message->size = static_cast<std::uint32_t>(packed.copy(message->bytes.data(), packed.size()));
  if (::ioctl(folder, protocol::kFolderIoctl, message.get()) == 0)
    return protocol::unpack_answer(
        std::string_view(message->bytes.data(), message->bytes.size()).substr(0, message->size));
  if (errno == ENOTTY)
    return Error{ErrorCode::NotSupported,
                 "the mount runs a version of mendfs before 2.0.0, which this program cannot work with: unmount it, "
                 "upgrade all servers, and mount it again"};
  return error_from_errno(errno, "the mount does not answer");
}

Result<std::filesystem::path> resolved_path(const std::string& typed) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(typed, error);
  if (!error) path = std::filesystem::weakly_canonical(path, error);
  if (error) return error_from_errno(error.value(), "cannot get there");
  return path.has_filename() ? path : path.parent_path();
}

/// Returns the second path of an operation, or null.
std::string* destination_in(protocol::FolderOperation& operation) {
  if (auto* const restore = std::get_if<folder_op::RestoreTrashTo>(&operation)) return &restore->to;
  auto* const plan = std::get_if<folder_op::PlanRestore>(&operation);
  return plan != nullptr && plan->to ? &*plan->to : nullptr;
}

/// Makes a typed path begin at `top`.
Result<void> begin_path_at(const std::filesystem::path& top, std::string& path) {
  MENDFS_TRY(const std::filesystem::path whole, resolved_path(path));
  const Result<std::vector<std::filesystem::path>> tops = tops_for(whole);
  if (!tops.ok() || !std::ranges::contains(*tops, top))
    return Error{ErrorCode::InvalidArgument, "--to must name a folder in the same mount"};
  path = whole.lexically_relative(top).string();
  return {};
}

Result<FolderReply> ask_through_mount(const std::string& typed, FolderRequest request) {
  MENDFS_TRY(const std::filesystem::path path, resolved_path(typed));
  MENDFS_TRY(const std::vector<std::filesystem::path> tops, tops_for(path));
  for (const std::filesystem::path& top : tops) {
    const int folder = ::open(top.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) continue;
    request.path = path.lexically_relative(top).string();
    // The answer to an empty request tells the mount's level, before anything is changed.
    const Result<FolderReply> greeting = ask_at(folder, "");
    if (greeting.code() == ErrorCode::NotSupported) {
      ::close(folder);
      return greeting.error();
    }
    std::string* const to = destination_in(request.operation);
    const Result<void> is_near = to != nullptr ? begin_path_at(top, *to) : Result<void>();
    Result<FolderReply> reply = is_near.ok() ? ask_at(folder, pack(request)) : is_near.error();
    ::close(folder);
    return reply;
  }
  return Error{ErrorCode::AccessDenied, "you may read no folder of the mount on the way there"};
}

Task<Result<FolderReply>> ask_metaserver(Servers* servers, FolderRequest request) {
  co_await servers->learn_level();
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(rpc::Bytes{pack(request)});
  const Duration timeout = request.only_reads() ? Servers::kChangeTimeout : protocol::kFolderChangeWaitMax;
  MENDFS_CO_TRY(const rpc::Value answer,
                co_await servers->change(FolderRequest::kMethod, std::move(parameters), timeout));
  const rpc::Bytes* packed = answer.get<rpc::Bytes>();
  co_return protocol::unpack_answer(packed != nullptr ? packed->bytes : "");
}

const char* advice_after_silence(folder_op::Changes changes) {
  switch (changes) {
    case folder_op::Changes::Folders:
      return "; some of it may be done: see mend trash list";
    case folder_op::Changes::Snapshots:
      return "; some of it may be done: see mend snapshot list";
    case folder_op::Changes::Nothing:
      break;
  }
  return "";
}

Task<Result<FolderReply>> ask_for_page(Servers* servers, Target target, FolderRequest request) {
  const folder_op::Changes changes = request.traits().changes;
  Result<FolderReply> reply = Error{};
  if (target.is_in_mount) {
    reply = ask_through_mount(target.path, std::move(request));
  } else if (const std::string* to = destination_in(request.operation); to != nullptr && !to->starts_with('/')) {
    reply = Error{ErrorCode::InvalidArgument, "name both paths in a mount, or both from the root"};
  } else {
    request.path = target.path;
    request.client = "mend";
    reply = co_await ask_metaserver(servers, std::move(request));
  }
  const ErrorCode code = reply.code();
  if (code == ErrorCode::Ok || code == ErrorCode::Unavailable || code == ErrorCode::NotSupported) co_return reply;
  if (!target.is_in_mount && reply.reason() == Reason::NoRights)
    co_return Error{code, "a path from the root needs the cluster key; without it, name a path in a mount"};
  if (code == ErrorCode::OutcomeUnknown) co_return Error{code, reply.error().message + advice_after_silence(changes)};
  co_return about(as_one_line(target.path), Error(ErrorCode::Refused, reply.error().reason, reply.error().message));
}

}  // namespace

CLI::Option* add_target(CLI::App& app, Target& target, const std::string& description, Choice& choice) {
  const auto take = [&target, &choice](const std::string& path) {
    target.path = path;
    while (target.path.size() > 1 && target.path.back() == '/') target.path.pop_back();
    target.is_in_mount = !mount_around(path).empty();
    if (!target.is_in_mount) choice.path = &target.path;
  };
  return app
      .add_option_function<std::string>("path", take,
                                        description + ": a path in a mount, or /path from the root of the filesystem")
      ->type_name("PATH")
      ->check(refusal_of_local_path)
      ->required();
}

Task<Result<FolderReply>> ask_folder(Servers* servers, Target target, protocol::FolderOperation operation) {
  FolderRequest request;
  request.operation = std::move(operation);
  MENDFS_CO_TRY(FolderReply all, co_await ask_for_page(servers, target, request));
  while (!all.next.empty()) {
    request.after = all.next;
    MENDFS_CO_TRY(FolderReply page, co_await ask_for_page(servers, target, request));
    all.append(std::move(page));
  }
  co_return all;
}

}  // namespace mendfs::mend
