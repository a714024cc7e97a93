#include "client/write/direct_write.h"

#include <algorithm>
#include <utility>

namespace mendfs::client {

using protocol::DirectWriteReply;
using protocol::WriteReply;

DirectWrite::DirectWrite(Loop& loop, Servers& servers, protocol::DirectWriteRequest common)
    : servers_(servers), common_(std::move(common)), answered_(loop) {}

bool DirectWrite::is_small(const WriteMessage& message) {
  constexpr std::size_t kSizeMax = 64u << 10;
  std::size_t size = 0;
  for (const Buffer& data : message.data) size += data.size();
  return size <= kSizeMax;
}

bool DirectWrite::is_fit(const WriteMessage& message, const Layout& layout) {
  return is_small(message) && std::all_of(message.parts.begin(), message.parts.end(), [&](const auto& part) {
           return part.first_begin == 0 && part.last_end == layout.block_size;
         });
}

void DirectWrite::add(HolderList holders, const protocol::PromisedVersion& promise, const WriteMessage& message) {
  const Range range = holders.range;
  ranges_.emplace(range, Part{std::move(holders), {range, promise, message.parts}, message.data});
}

void DirectWrite::send(std::map<Slot, std::vector<protocol::CopiedPart>>* on_all_copies, Time deadline) {
  struct Message {
    std::vector<protocol::DirectPart> ranges;
    std::vector<Buffer> data;
  };
  std::map<Slot, Message> messages;
  for (const auto& [range, part] : ranges_) {
    for (const Holder& holder : part.holders.holders) {
      Message& message = messages[holder.slot];
      message.ranges.push_back(part.part);
      message.data.insert(message.data.end(), part.data.begin(), part.data.end());
    }
  }
  for (auto& [slot, message] : messages) {
    protocol::DirectWriteRequest request = common_;
    request.ranges = std::move(message.ranges);
    request.on_all_copies = std::exchange((*on_all_copies)[slot], {});
    scope_.spawn(send_to(slot, std::move(request), std::move(message.data), deadline));
  }
}

Task<void> DirectWrite::send_to(Slot holder, protocol::DirectWriteRequest request, std::vector<Buffer> data,
                                Time deadline) {
  auto answer = co_await servers_.call(holder, std::move(request), std::move(data), deadline);
  answers_.emplace(holder, answer ? Result<DirectWriteReply>(std::move(answer->reply)) : answer.error());
  answered_.notify_all();
}

Task<Result<WriteReply>> DirectWrite::answer(Range range) {
  const Part& part = ranges_.at(range);
  WriteReply all{part.part.promise.version, {}, {}};
  for (const auto& [holder, since] : part.holders.holders) {
    while (!answers_.contains(holder)) {
      Future<Unit> change = answered_.next();
      (void)co_await change;
    }
    const Result<DirectWriteReply>& answer = answers_.at(holder);
    const protocol::StoredPart* stored = nullptr;
    if (answer)
      for (const protocol::StoredPart& taken : answer->stored)
        if (taken.range == range) stored = &taken;
    const bool is_primary = holder == part.holders.primary();
    if (stored == nullptr && answer.ok() && is_primary)
      co_return Error{ErrorCode::Unavailable, "the primary has not kept the version that it had reserved"};
    if (stored == nullptr) co_return Error{ErrorCode::OutcomeUnknown, "not all replicas have taken a direct write"};
    all.holders.push_back(answer->position);
    if (is_primary) all.next = stored->next;
  }
  co_return all;
}

}  // namespace mendfs::client
