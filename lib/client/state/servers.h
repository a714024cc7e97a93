// The dataservers as one mount sees them: a connection to each, which ones are worth asking now, who holds what, and
// how far each has made its log durable. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "block/holders.h"
#include "block/types.h"
#include "client/base/wait_log.h"
#include "client/state/mount.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/block/channel.h"
#include "protocol/meta/session.h"

namespace mendfs::client {

class Servers {
 public:
  /// What the metaserver said last. Never changes: newer lists are another table.
  using Lists = std::shared_ptr<const HolderTable>;

  /// `hello` without the slot.
  Servers(Mount& mount, protocol::HelloRequest hello);

  std::uint32_t count() const { return static_cast<std::uint32_t>(servers_.size()); }
  protocol::Channel& channel(Slot slot) { return *servers_[slot].channel; }

  /// Dataservers may have come or moved, and holders changed. What a server is being asked when it leaves a list ends
  /// with OutcomeUnknown: it may hang, and others answer now.
  void follow(const protocol::RingInfo& ring);

  const Lists& lists() const { return lists_; }
  /// Nullptr: the metaserver has not told this mount yet.
  const HolderList* find(Range range) const { return lists_->find(range); }
  std::vector<Slot> slots_of(Range range) const;
  /// A holder is away, or does not see itself as one: others may have taken its place. Has the metaserver asked.
  void expect_new_lists() { mount_.meta.expect_new_lists(); }
  /// The same for who can do nothing without this server, which is away or not known yet: ends when it is up, or after
  /// a moment, to look who holds what now.
  Task<void> await(Slot slot);
  Task<void> await_primary(Range range) {
    const HolderList* list = find(range);
    return await(list == nullptr ? count() : list->primary());
  }

  /// Channel::call(). A write names the lists that this mount knows. A read names those that any mount may know, so a
  /// server that has not heard that it is no holder any more answers nothing old.
  template <class Request>
  Task<Result<protocol::Answer<Request>>> call(Slot slot, Request request, std::vector<Buffer> data, Time deadline);

  bool is_up(Slot slot) const { return slot < count() && servers_[slot].channel->is_up(); }
  /// Up, and not just found to be slow: while another copy will do, it is not asked.
  bool is_quick(Slot slot) const { return is_up(slot) && mount_.loop.now() >= servers_[slot].slow_until; }
  void record_slow(Slot slot);

  /// Whom a request waits for that these servers must answer: the first that is down, else the first. None: it is not
  /// known which servers.
  WaitLog::Blame blame(const std::vector<Slot>& slots, const std::string& last_answer) const;

  /// What a server said is durable there; only the last life of its store counts.
  void record_durable(const protocol::HolderPosition& position);
  const protocol::HolderPosition& durable(Slot slot) const { return servers_[slot].durable; }

 private:
  struct Server {
    std::unique_ptr<protocol::Channel> channel;
    Time slow_until{};
    protocol::HolderPosition durable;
  };
  void add(Address address);
  std::set<Slot> learn(const std::vector<HolderList>& newer);

  Mount& mount_;
  const protocol::HelloRequest hello_;
  std::vector<Server> servers_;
  Lists lists_ = std::make_shared<HolderTable>();
};

template <class Request>
Task<Result<protocol::Answer<Request>>> Servers::call(Slot slot, Request request, std::vector<Buffer> data,
                                                      Time deadline) {
  constexpr bool kIsWrite = requires { request.id; };
  const std::uint64_t lists = std::max(lists_->newest(), kIsWrite ? 0 : mount_.meta.newest_list());
  if constexpr (requires { request.file.lists; }) request.file.lists = lists;
  if constexpr (requires { request.files.front().file.lists; })
    for (auto& asked : request.files) asked.file.lists = lists;
  auto answer = co_await channel(slot).call(std::move(request), std::move(data), deadline);
  if (answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown) expect_new_lists();
  co_return answer;
}

/// Two positions count in the same log: the machine has not restarted and the store is the same.
inline bool is_same_life(const protocol::HolderPosition& a, const protocol::HolderPosition& b) {
  return a.boot == b.boot && a.generation == b.generation;
}

}  // namespace mendfs::client
