#include "dataserver/replication/primary/forwarder.h"

#include <algorithm>
#include <utility>

#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

Forwarder::Forwarder(Node& node, Range range, Slot holder, const Versions& versions, std::function<Version()> committed,
                     std::function<bool()> may_send, OnDelivered on_delivered)
    : node_(node),
      range_(range),
      holder_(holder),
      versions_(versions),
      committed_(std::move(committed)),
      may_send_(std::move(may_send)),
      on_delivered_(std::move(on_delivered)) {}

void Forwarder::add(ForwardQueue::Entry entry) {
  queue_.add(std::move(entry));
  if (!connected_) connected_.emplace(node_.channel(holder_));
  send_what_may_be_sent();
}

void Forwarder::send_what_may_be_sent() {
  while (node_.channel(holder_).is_up() && may_send_()) {
    std::optional<ForwardQueue::Message> message = queue_.next();
    if (!message) return;
    scope_.spawn(send(std::move(*message)));
  }
}

protocol::ForwardRequest Forwarder::make_request(const ForwardQueue::Message& message,
                                                 std::vector<Buffer>* data) const {
  const std::uint32_t copy = node_.copy_of(range_, holder_);
  protocol::ForwardRequest request;
  request.term = versions_.committed().term;
  request.lists = node_.list_number(range_);
  request.range = range_;
  request.committed = committed_();
  for (const ForwardQueue::Entry& entry : message.entries) {
    request.answered_below = std::max(request.answered_below, entry.answered_below);
    request.durable = request.durable || entry.durable;
    request.cuts.merge(entry.cuts);
    if (entry.file) request.file = entry.file;
    for (const Run& run : entry.runs) {
      request.runs.push_back({run.header, run.digests});
      request.runs.back().header.copy = copy;
      if (!run.data.empty()) data->push_back(run.data);
    }
  }
  return request;
}

Task<void> Forwarder::send(ForwardQueue::Message message) {
  std::vector<Buffer> data;
  protocol::ForwardRequest request = make_request(message, &data);
  const Time deadline = node_.env.loop.now() + timing::kForwardTimeout;
  auto answer = co_await node_.channel(holder_).call(std::move(request), std::move(data), deadline);
  has_no_space_ = answer.code() == ErrorCode::NoSpace;
  if (answer) {
    position_ = answer->reply;
    if (position_.full) ask_while_full();
    queue_.delivered(message);
    if (queue_.empty()) connected_.reset();
    for (const ForwardQueue::Entry& entry : message.entries) on_delivered_(entry.id, position_);
    send_what_may_be_sent();
    co_return;
  }
  // What is on its way has to wait for space; nothing is added to it.
  if (has_no_space_) {
    position_.full = true;
    ask_while_full();
  }
  if (answer.code() != ErrorCode::Unavailable && answer.code() != ErrorCode::OutcomeUnknown &&
      node_.env.loop.now() - warned_ >= timing::kBlockedLogEvery) {
    warned_ = node_.env.loop.now();
    node_.env.log.warn("a replica refuses a forward slot={} code={} reason=\"{}\"", holder_, to_string(answer.code()),
                       answer.error().message);
  }
  // Still in flight for the queue, so the order of its file is kept meanwhile. A connection that is down is waited for
  // by resume().
  if (node_.channel(holder_).is_up()) co_await sleep_for(node_.env.loop, timing::kForwardAgainAfter);
  queue_.failed(std::move(message));
  send_what_may_be_sent();
}

void Forwarder::ask_while_full() {
  if (!std::exchange(asking_, true)) scope_.spawn(ask());
}

/// Writes are refused meanwhile, so nothing else would tell.
Task<void> Forwarder::ask() {
  while (position_.full) {
    co_await sleep_for(node_.env.loop, timing::kFullAskEvery);
    protocol::SyncRequest request;
    const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
    auto answer = co_await node_.channel(holder_).call(std::move(request), std::vector<Buffer>(), deadline);
    if (answer) position_ = answer->reply.durable;
  }
  asking_ = false;
}

}  // namespace mendfs::replication
