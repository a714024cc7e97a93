#include "metaserver/api/lock_methods.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "answers/files.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

using protocol::LockKind;
using protocol::LockType;
using rpc::Value;

namespace {

constexpr std::size_t kFilesMax = 1024;
/// No further file is begun then: our XML-RPC takes no answer with many more.
constexpr std::size_t kLocksListedMax = 1024;
constexpr auto kBreakLookEvery = std::chrono::milliseconds(100);
/// Two renewals, in one of which each mount hears of it.
constexpr auto kBreakMax = 2 * timing::kSessionRenew;

std::string to_text(const protocol::ByteSpan& bytes) {
  const std::string last = bytes.last == protocol::kLockableMax ? "end" : std::to_string(bytes.last);
  return fmt::format("{}-{}", bytes.first, last);
}

answers::Lock describe_lock(const FileLock& lock, const char* state, WallTime now) {
  answers::Lock out;
  out.state = state;
  out.kind = lock.owner.kind == LockKind::Flock ? "flock" : "fcntl";
  if (lock.owner.kind == LockKind::Delegation) out.kind = "delegation";
  out.type = lock.type == LockType::Shared ? "shared" : "exclusive";
  out.bytes = to_text(lock.bytes);
  out.session = to_string(lock.owner.session);
  out.pid = lock.pid;
  out.since_ms = std::max<WallTime>(0, (now - lock.since) / 1'000'000);
  return out;
}

}  // namespace

void LockMethods::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "locks.list",
               .signature = "A:,A:i,A:s",
               .help = "locks.list([after]): who has locks on files, and who waits for one, of up to 1024 files; to go "
                       "on, give the last entry's inode. `client` is the mount, and `pid` a process of its machine; "
                       "without `client`, the mount has died, and its locks end within seconds. The kind "
                       "'delegation' stands for whatever locks a mount has that does not answer. Example: locks.list() "
                       "-> [{'path': '/db', 'inode': '1099511627777', 'state': 'held', 'kind': 'fcntl', 'type': "
                       "'exclusive', 'bytes': '0-end', 'client': 'host:77:/mnt', 'pid': 812, 'since_ms': 2100, ...}]",
               .handler = [this](Parameters parameters) { return list(std::move(parameters)); }});
  methods.add({.name = "locks.break",
               .signature = "i:s,i:6,i:i",
               .help = "locks.break(file): takes all locks on a file, given by its path or inode, from those who have "
                       "them. Answers how many there were, once their mounts have given them up, within 6 seconds. The "
                       "processes get EIO from then on when they read, write or sync the file. Example: "
                       "locks.break('/db') -> 1",
               .handler = [this](Parameters parameters) { return break_locks(std::move(parameters)); }});
}

/// A mount tells the name of a file that it locks if it knows one, and the file may have another one by now.
Task<Result<std::map<InodeNumber, std::string>>> LockMethods::paths_of(std::vector<InodeNumber> inodes) {
  std::map<InodeNumber, std::string> paths;
  std::set<InodeNumber> unnamed;
  for (const InodeNumber inode : inodes) {
    MENDFS_CO_TRY(paths[inode], leading_.names.path_of_locked(inode));
    if (!paths[inode].empty()) continue;
    const Result<protocol::Attributes> file = leading_.names.attributes(inode);
    if (file.ok() && file->link_count > 0) unnamed.insert(inode);
  }
  if (unnamed.empty()) co_return paths;
  const std::map<InodeNumber, std::string> found = co_await paths_.find(std::move(unnamed));
  for (const auto& [inode, path] : found) paths[inode] = path;
  co_return paths;
}

Task<Result<Value>> LockMethods::list(Parameters parameters) {
  std::uint64_t after = 0;
  if (!parameters.empty()) {
    MENDFS_CO_TRY(after, rpc::as_integer(parameters, 0, "after"));
  }
  MENDFS_CO_TRY(const std::vector<OpenSessionInfo> open, leading_.names.open_sessions());
  std::map<SessionId, std::string> clients;
  for (const OpenSessionInfo& session : open) clients[session.session] = session.client_name;
  const WallTime now = leading_.loop.wall_now();
  std::vector<answers::Lock> entries;
  // To some files there is only the right to append, which is not listed.
  while (entries.empty()) {
    const auto read_page = [&] { return leading_.names.locked_files(after, kFilesMax); };
    const auto read_more = [&](InodeNumber inode) { return leading_.names.path_of_locked(inode); };
    MENDFS_CO_TRY(const std::vector<InodeNumber> inodes,
                  co_await leading_.names.without_blocking(read_page, read_more));
    if (inodes.empty()) break;
    after = inodes.back();
    (void)co_await delegations_.until_locks_are_known(inodes, SessionId());
    MENDFS_CO_TRY(const auto paths, co_await paths_of(inodes));
    for (const InodeNumber inode : inodes) {
      if (entries.size() >= kLocksListedMax) break;
      const std::string& path = paths.at(inode);
      MENDFS_CO_TRY(const FileLocks locks, locks_.locks_of_processes(inode));
      const auto add = [&](const FileLock& lock, const char* state) {
        answers::Lock entry = describe_lock(lock, state, now);
        entry.inode = inode;
        entry.path = path;
        const auto client = clients.find(lock.owner.session);
        if (client != clients.end()) entry.client = client->second;
        entries.emplace_back(std::move(entry));
      };
      for (const FileLock& lock : locks) add(lock, "held");
      for (const auto& [place, waiter] : locks_.queue().waiters())
        if (waiter.inode == inode && !waiter.has_ended && waiter.wanted.owner.kind != LockKind::Append)
          add(waiter.wanted, "waiting");
    }
  }
  co_return rpc::to_value(entries);
}

Task<Result<Value>> LockMethods::break_locks(Parameters parameters) {
  InodeNumber inode = 0;
  const Result<std::string> path = rpc::as_text(parameters, 0, "file");
  if (path.ok() && path->starts_with('/')) {
    MENDFS_CO_TRY(const protocol::Attributes attributes, leading_.names.resolve(*path));
    inode = attributes.inode;
  } else {
    MENDFS_CO_TRY(inode, rpc::as_integer(parameters, 0, "file"));
  }
  std::vector<InodeNumber> inodes{inode};
  (void)co_await delegations_.until_locks_are_known(std::move(inodes), SessionId());
  const WallTime asked = leading_.loop.wall_now();
  const Time deadline = leading_.loop.now() + kBreakMax;
  std::optional<std::size_t> count;
  MENDFS_CO_TRY_VOID(locks_.break_locks(inode));
  for (;;) {
    MENDFS_CO_TRY(const FileLocks locks, locks_.locks_of_processes(inode));
    const auto left = static_cast<std::size_t>(
        std::count_if(locks.begin(), locks.end(), [&](const FileLock& lock) { return lock.since <= asked; }));
    if (!count) count = left;
    if (left == 0) co_return Value(std::uint64_t{*count});
    if (leading_.loop.now() >= deadline)
      co_return Error{ErrorCode::Unavailable,
                      "a mount has not given its lock up yet: it does so as soon as it is heard of again, or its locks "
                      "end with its session"};
    co_await sleep_for(leading_.loop, kBreakLookEvery);
  }
}

}  // namespace mendfs::metaserver
