#include "fuseclient/requests/kernel_calls.h"

#include <cerrno>
#include <cstring>

#include "fuseclient/requests/raw_request.h"

namespace mendfs::fuse {
namespace {

struct Name {
  std::uint32_t opcode;
  const char* text;
};
constexpr Name kNames[] = {
    {FUSE_INIT, "init"},
    {FUSE_LOOKUP, "lookup"},
    {FUSE_GETATTR, "getattr"},
    {FUSE_SETATTR, "setattr"},
    {FUSE_READLINK, "readlink"},
    {FUSE_SYMLINK, "symlink"},
    {FUSE_MKNOD, "mknod"},
    {FUSE_MKDIR, "mkdir"},
    {FUSE_UNLINK, "unlink"},
    {FUSE_RMDIR, "rmdir"},
    {FUSE_RENAME, "rename"},
    {FUSE_RENAME2, "renameat2"},
    {FUSE_LINK, "link"},
    {FUSE_OPEN, "open"},
    {FUSE_CREATE, "create"},
    {FUSE_READ, "read"},
    {FUSE_WRITE, "write"},
    {FUSE_COPY_FILE_RANGE, "copy_file_range"},
    {kCopyFileRange64, "copy_file_range_64"},
    {FUSE_FALLOCATE, "fallocate"},
    {FUSE_LSEEK, "lseek"},
    {FUSE_FLUSH, "flush"},
    {FUSE_FSYNC, "fsync"},
    {FUSE_RELEASE, "release"},
    {FUSE_OPENDIR, "opendir"},
    {FUSE_READDIR, "readdir"},
    {FUSE_READDIRPLUS, "readdirplus"},
    {FUSE_FSYNCDIR, "fsyncdir"},
    {FUSE_RELEASEDIR, "releasedir"},
    {FUSE_STATFS, "statfs"},
    {FUSE_GETXATTR, "getxattr"},
    {FUSE_LISTXATTR, "listxattr"},
    {FUSE_SETXATTR, "setxattr"},
    {FUSE_REMOVEXATTR, "removexattr"},
    {FUSE_GETLK, "getlk"},
    {FUSE_SETLK, "setlk"},
    {FUSE_SETLKW, "setlkw"},
    {FUSE_IOCTL, "ioctl"},
    {FUSE_POLL, "poll"},
};

std::string name_of(std::uint32_t opcode) {
  for (const Name& name : kNames)
    if (name.opcode == opcode) return name.text;
  return "opcode " + std::to_string(opcode);
}

bool has_answer(std::uint32_t opcode) {
  return opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT &&
         opcode != FUSE_NOTIFY_REPLY;
}

/// The kernel sends the others by itself, as root, whoever has caused them.
bool has_caller(std::uint32_t opcode) {
  return opcode != FUSE_INIT && opcode != FUSE_RELEASE && opcode != FUSE_RELEASEDIR;
}

}  // namespace

void KernelCalls::received(const fuse_in_header& request, Time now) {
  if (request.opcode >= kCallsMax || !has_answer(request.opcode)) return;
  constexpr std::uint32_t kWriteHead = sizeof(fuse_in_header) + sizeof(fuse_write_in);
  const bool has_data = request.opcode == FUSE_WRITE && request.len > kWriteHead;
  std::optional<client::LoadMeter::Call> load;
  if (has_caller(request.opcode)) load = load_.begin({.uid = request.uid});
  waiting_[request.unique] = {request.opcode, has_data ? request.len - kWriteHead : 0, now, load};
}

void KernelCalls::answered(const fuse_out_header& answer, Time now) {
  if (answer.unique == 0) return;  // news, which other threads send as well
  const auto found = waiting_.find(answer.unique);
  if (found == waiting_.end()) return;
  Waiting call = found->second;
  waiting_.erase(found);
  const bool has_data = call.opcode == FUSE_READ && answer.len > sizeof(fuse_out_header);
  const std::uint64_t read_size = has_data ? answer.len - sizeof(fuse_out_header) : 0;
  times_[call.opcode].add(now - call.since, read_size + call.data_size);
  if (answer.error != 0) ++errors_[{call.opcode, -answer.error}];
  if (!call.load) return;
  load_.advance(*call.load, read_size, answer.error == 0 ? call.data_size : 0);
  load_.end(*call.load, now - call.since);
}

CallTable KernelCalls::times() const {
  CallTable table;
  for (std::uint32_t opcode = 0; opcode < kCallsMax; ++opcode)
    if (times_[opcode].count() > 0) table.emplace(name_of(opcode), times_[opcode]);
  return table;
}

std::map<std::pair<std::string, std::string>, std::uint64_t> KernelCalls::errors() const {
  std::map<std::pair<std::string, std::string>, std::uint64_t> by_name;
  for (const auto& [key, count] : errors_) {
    const char* name = ::strerrorname_np(key.second);
    by_name[{name_of(key.first), name == nullptr ? std::to_string(key.second) : name}] += count;
  }
  return by_name;
}

std::uint64_t KernelCalls::failure_count() const {
  std::uint64_t sum = 0;
  for (const auto& [key, count] : errors_)
    if (key.second == EIO || key.second == ENOSPC) sum += count;
  return sum;
}

}  // namespace mendfs::fuse
