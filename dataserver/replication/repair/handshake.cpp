#include "dataserver/replication/repair/handshake.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"
#include "dataserver/replication/repair/range_pull.h"
#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {
namespace {

using namespace std::chrono_literals;

/// Where servers start together, the other one may get its term a moment later.
constexpr Duration kAgainAfterFirst = 10ms;
constexpr std::uint32_t kListedPerPage = 256;
constexpr std::size_t kMessageSizeMax = 1u << 20;

}  // namespace

Handshake::Handshake(Node& node, Range range, Slot holder, std::function<void()> on_change,
                     std::function<void(const Run&)> on_pulled)
    : node_(node), range_(range), holder_(holder), on_change_(std::move(on_change)), on_pulled_(std::move(on_pulled)) {}

void Handshake::begin(std::uint64_t term) { scope_.spawn(run(term)); }

bool Handshake::is_current() const { return done_ && reply_.generation == node_.channel(holder_).peer().generation; }

Task<void> Handshake::run(std::uint64_t term) {
  protocol::Channel& channel = node_.channel(holder_);
  Duration again_after = kAgainAfterFirst;
  // Later, whoever has something to send connects. Only then does it matter whether another store answers.
  std::optional<protocol::Channel::Use> connected;
  for (;;) {
    if (is_current()) connected.reset();
    if (!is_current() && !connected) connected.emplace(channel);
    if (channel.is_up() && !is_current()) {
      Result<void> shaken = co_await shake(term);
      lacks_space_ = shaken.code() == ErrorCode::NoSpace;
      if (!shaken) {
        node_.env.log.debug("handshake not done slot={} term={} reason=\"{}\"", holder_, term, shaken.error().message);
        co_await sleep_for(node_.env.loop, again_after);
        again_after = std::min<Duration>(2 * again_after, timing::kForwardAgainAfter);
      }
      continue;
    }
    lacks_space_ = false;
    again_after = kAgainAfterFirst;
    on_change_();
    Future<Unit> change = channel.changed().next();
    (void)co_await change;
  }
}

Task<Result<void>> Handshake::shake(std::uint64_t term) {
  protocol::HandshakeRequest request;
  request.lists = node_.list_number(range_);
  request.range = range_;
  request.term = term;
  const Time deadline = node_.env.loop.now() + timing::kPeerCallTimeout;
  auto answer = co_await node_.channel(holder_).call(std::move(request), std::vector<Buffer>(), deadline);
  if (!answer) co_return answer.error();
  const protocol::HandshakeReply reply = answer->reply;
  // A server that is behind catches up with everybody by itself; what it then has is what there is.
  // One that has returned must not spread its last writes. It waits until another one is the primary.
  while (node_.completeness(range_) == Completeness::Behind || node_.has_returned(range_)) {
    Future<Unit> change = node_.changed.next();
    (void)co_await change;
  }
  theirs_.clear();
  const Version own = node_.store.watermark(range_);
  // What a holder has that was away for a while, nobody may have been told of.
  if (!reply.returned) MENDFS_CO_TRY_VOID(co_await pull(reply.complete ? std::min(own, reply.watermark) : own));
  // One that is being rebuilt pulls what it needs by itself.
  if (reply.complete) MENDFS_CO_TRY_VOID(co_await push(term, reply.watermark));
  theirs_.clear();
  reply_ = reply;
  done_ = true;
  node_.env.log.info("handshake done slot={} term={} complete={}", holder_, term, reply.complete);
  co_return Result<void>();
}

Handshake::Same Handshake::same(const RunHeader& header) {
  return {header.inode, header.blocks.first, header.blocks.count,   header.kind,
          header.cut,   header.version,      header.writer.sequence};
}

Task<Result<void>> Handshake::pull(Version above) {
  // While this server is being rebuilt, the rebuild pulls everything.
  if (!node_.is_complete(range_)) co_return Result<void>();
  RangePull pull(node_, range_, holder_, above, RangePull::Unverifiable::KeepOlder);
  pull.on_listed([this](const RunSummary& run) { theirs_.insert(same(run.header)); });
  pull.on_pulled(on_pulled_);
  for (;;) {
    MENDFS_CO_TRY(const bool at_end, co_await pull.step());
    if (at_end) co_return Result<void>();
  }
}

Task<Result<void>> Handshake::push(std::uint64_t term, Version above) {
  std::uint64_t cursor = 0;
  for (;;) {
    Result<store::Listed> listed =
        co_await node_.store.list_heads(range_, above, cursor, page_size(kListedPerPage), UINT64_MAX);
    if (!listed) co_return listed.error();
    MENDFS_CO_TRY_VOID(co_await push_page(term, std::move(listed->runs)));
    if (listed->end) co_return Result<void>();
    cursor = listed->cursor;
  }
}

Task<Result<void>> Handshake::push_page(std::uint64_t term, std::vector<RunSummary> listed) {
  std::vector<Run> gathered;
  std::size_t size = 0;
  for (const RunSummary& summary : listed) {
    // It may be all that was written since the last sync, and writes wait.
    if (theirs_.contains(same(summary.header))) continue;
    MENDFS_CO_TRY(store::Fetched fetched, co_await node_.store.fetch(summary.header.inode, summary.header.blocks));
    for (Run& run : fetched.runs) {
      const bool fits = gathered.empty() || (gathered.front().header.inode == run.header.inode &&
                                             size + run.data.size() <= kMessageSizeMax);
      if (!fits) {
        MENDFS_CO_TRY_VOID(co_await send(term, std::exchange(gathered, {})));
        size = 0;
      }
      size += run.data.size();
      gathered.push_back(std::move(run));
    }
  }
  if (gathered.empty()) co_return Result<void>();
  co_return co_await send(term, std::move(gathered));
}

Task<Result<void>> Handshake::send(std::uint64_t term, std::vector<Run> runs) {
  MENDFS_CO_TRY(const store::FileCuts known, node_.store.cuts(runs.front().header.inode));
  rare_branch<"handshake: the primary sends runs that a holder lacks">();
  protocol::ForwardRequest request;
  request.term = term;
  request.lists = node_.list_number(range_);
  request.range = range_;
  request.cuts = known.cuts;
  std::vector<Buffer> data;
  for (Run& run : runs) {
    request.runs.push_back({run.header, std::move(run.digests)});
    if (!run.data.empty()) data.push_back(std::move(run.data));
  }
  const Time deadline = node_.env.loop.now() + timing::kForwardTimeout;
  MENDFS_CO_TRY_VOID(co_await node_.channel(holder_).call(std::move(request), std::move(data), deadline));
  co_return Result<void>();
}

}  // namespace mendfs::replication
