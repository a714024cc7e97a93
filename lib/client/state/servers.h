// The dataservers as one mount sees them: which ones are worth asking now, who holds what, and how far each has made
// its log durable. The mount is connected only to those that it uses. Of the others it knows what the metaserver says.
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "block/holders.h"
#include "block/types.h"
#include "client/base/wait_log.h"
#include "client/session/meta_client.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"
#include "protocol/block/channel.h"
#include "protocol/meta/session.h"

namespace mendfs::client {

class Servers {
 public:
  /// What the metaserver said last. Never changes: newer lists are another table.
  using Lists = std::shared_ptr<const HolderTable>;

  /// `on_return`: a dataserver is back, and may have lost what it had not synced.
  Servers(Loop& loop, Network& network, MetaClient& meta, std::function<void()> on_return)
      : loop_(loop), network_(network), meta_(meta), on_return_(std::move(on_return)), lists_changed_(loop) {}
  /// Before the first follow(). `hello` without the slot.
  void set_hello(const protocol::HelloRequest& hello) { hello_ = hello; }

  std::uint32_t count() const { return static_cast<std::uint32_t>(servers_.size()); }
  protocol::Channel& channel(Slot slot) { return *servers_[slot].channel; }

  /// Dataservers may have come or moved, and holders changed. What a server is being asked when it leaves a list ends
  /// with OutcomeUnknown: it may hang, and others answer now.
  void follow(const protocol::RingInfo& ring);
  /// RingInfo::digest of what is known here.
  std::uint64_t digest() const { return digest_; }

  const Lists& lists() const { return lists_; }
  /// Nullptr: the metaserver has not told this mount yet, or its ring has ended.
  const HolderList* find(Range range) const { return lists_->find(range); }
  /// Whoever asks for such a range has old attributes: the file was moved or deleted.
  bool has_ended(Range range) const { return lists_->has_ended(range); }
  std::vector<Slot> slots_of(Range range) const;
  /// A holder is away, or does not see itself as one: others may have taken its place. Has the metaserver asked.
  void expect_new_lists() { meta_.expect_new_lists(); }
  /// The same for who can do nothing without this server, which is away or not known yet: ends when it is up, or after
  /// a moment, to look who holds what now.
  Task<void> await(Slot slot);
  Task<void> await_primary(Range range) {
    const HolderList* list = find(range);
    return await(list == nullptr ? count() : list->primary());
  }
  /// Connects to the server. Waits for that only in the first moment of a first attempt.
  Task<void> connect(Slot slot);
  /// The holders are connected and pinged while the result lives.
  std::vector<protocol::Channel::Use> use(const HolderList& list);

  /// Channel::call(). A write names the lists that this mount knows. A read names those that any mount may know, so a
  /// server that has not heard that it is no holder any more answers nothing old.
  template <class Request>
  Task<Result<protocol::Answer<Request>>> call(Slot slot, Request request, std::vector<Buffer> data, Time deadline);

  /// Connected. A server that is not in use is neither up nor down.
  bool is_up(Slot slot) const { return slot < count() && servers_[slot].channel->is_up(); }
  /// It is being tried in vain, so a call fails at once.
  bool is_down(Slot slot) const { return slot >= count() || servers_[slot].channel->is_down(); }
  /// Up; or not connected, and the last that was heard of it, here or from the metaserver, is that it answers.
  bool is_reachable(Slot slot) const { return is_up(slot) || (!is_down(slot) && !servers_[slot].is_suspect); }
  /// Reachable, and not just found to be slow. Any other is not asked while another copy will do; the mount finds out
  /// in the background whether it is back.
  bool is_quick(Slot slot);
  void record_slow(Slot slot);

  /// Whom a request waits for that these servers must answer: the first that is down, else the first. None: it is not
  /// known which servers.
  WaitLog::Blame blame(const std::vector<Slot>& slots, const std::string& last_answer) const;

  /// What a server said is durable there; only the last life of its store counts.
  void record_durable(const protocol::HolderPosition& position);
  /// Nothing: the store may have been replaced since.
  std::optional<protocol::HolderPosition> durable(Slot slot) const;

 private:
  struct Server {
    std::unique_ptr<protocol::Channel> channel;
    Time slow_until{};
    protocol::HolderPosition durable;
    protocol::SlotInfo told;  // by the metaserver
    bool is_suspect = false;  // the last that was heard of it is that it does not answer
  };
  void add(Address address);
  void update(const std::vector<protocol::SlotInfo>& slots);
  Task<void> watch(Slot slot);
  std::set<Slot> learn(const std::vector<HolderList>& told);

  Loop& loop_;
  Network& network_;
  MetaClient& meta_;
  std::function<void()> on_return_;
  protocol::HelloRequest hello_;
  std::vector<Server> servers_;
  Lists lists_ = std::make_shared<HolderTable>();
  Signal lists_changed_;
  std::uint64_t digest_ = 0;
  Scope scope_;  // last: its coroutines use all of the above
};

template <class Request>
Task<Result<protocol::Answer<Request>>> Servers::call(Slot slot, Request request, std::vector<Buffer> data,
                                                      Time deadline) {
  constexpr bool kIsWrite = requires { request.id; };
  const std::uint64_t lists = std::max(lists_->newest(), kIsWrite ? 0 : meta_.newest_list());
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
