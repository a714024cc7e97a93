#include "metaserver/raft/message.h"

#include <fmt/core.h>

#include <algorithm>

namespace mendfs::raft {
namespace {

template <std::size_t kTag = 0>
void unpack_message_body(std::size_t tag, Unpacker& unpacker, Message::Body& body) {
  if constexpr (kTag < std::variant_size_v<Message::Body>) {
    if (tag == kTag)
      unpacker.get(body.emplace<kTag>());
    else
      unpack_message_body<kTag + 1>(tag, unpacker, body);
  }
}

/// Terms never fall within a log and never pass the sender's, and a configuration can be read.
bool are_possible(const AppendRequest& request, Term term) {
  Term least = request.previous.term;
  return std::all_of(request.entries.begin(), request.entries.end(), [&](const Entry& entry) {
    const bool rises = least <= entry.term && entry.term <= term;
    least = entry.term;
    return rises && (entry.kind != EntryKind::Members || unpack<std::vector<Member>>(entry.bytes).ok());
  });
}

}  // namespace

std::string encode(const Message& message) {
  Packer packer;
  packer.put(level_in_use());
  packer.put(static_cast<std::uint8_t>(message.body.index()));
  packer.put(message.group);
  packer.put(message.from);
  packer.put(message.to);
  packer.put(message.term);
  std::visit([&](const auto& body) { packer.put(body); }, message.body);
  return packer.take();
}

Result<Message> decode_message(std::string_view bytes) {
  Unpacker unpacker(bytes);
  Level level = unpacker.level();
  std::uint8_t tag = 0;
  Message message;
  if (unpacker.ok()) unpacker.get(level);
  if (level > newest_level()) return too_new("the filesystem", level);
  // An earlier release would apply the log in another way. Level 16 has a 1 here.
  if (!bytes.empty() && level < kPromisedLevel)
    return Error{ErrorCode::Refused, fmt::format("the other metaserver uses format version {} and this one {}: install "
                                                 "the same version of mendfs on all metaservers, and restart them",
                                                 std::max(level, kFirstLevel), level_in_use())};
  message.level = level;
  unpacker.get(tag);
  unpacker.get(message.group);
  unpacker.get(message.from);
  unpacker.get(message.to);
  unpacker.get(message.term);
  if (!unpacker.ok()) return Error{ErrorCode::Malformed, "a message between metaservers is cut short"};
  if (tag >= std::variant_size_v<Message::Body>)
    return Error{ErrorCode::Malformed, "a message between metaservers is of an unknown kind"};
  unpack_message_body(tag, unpacker, message.body);
  const auto* request = std::get_if<AppendRequest>(&message.body);
  if (!unpacker.finished() || (request != nullptr && !are_possible(*request, message.term)))
    return Error{ErrorCode::Malformed, "a message between metaservers is damaged"};
  return message;
}

}  // namespace mendfs::raft
