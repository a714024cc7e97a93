#include "metaserver/namespace/records/command.h"

#include <utility>

namespace mendfs::metaserver {

namespace {

constexpr std::uint8_t kCommandVersion = 1;
using Tag = std::uint8_t;
static_assert(std::variant_size_v<Command::Kinds> <= 256);

/// Requires: there is a kind with this tag. It has its defaults.
template <class... All>
void become(std::variant<All...>& body, std::size_t tag) {
  std::size_t place = 0;
  (void)((place++ == tag && (body.template emplace<All>(), true)) || ...);
}

}  // namespace

Command::Body::Body() = default;
Command::Body::Body(std::size_t place, void* kind) {
  become(*this, place);
  std::visit([kind]<class Kind>(Kind& own) { own = std::move(*static_cast<Kind*>(kind)); }, *this);
}
Command::Body::Body(const Body& other) = default;
Command::Body::Body(Body&& other) noexcept = default;
Command::Body& Command::Body::operator=(const Body& other) = default;
Command::Body& Command::Body::operator=(Body&& other) noexcept = default;
Command::Body::~Body() = default;

const protocol::CallHeader* call_of(const Command::Body& body) {
  return std::visit(
      [](const auto& kind) -> const protocol::CallHeader* {
        if constexpr (requires { kind.call; })
          return &kind.call;
        else
          return nullptr;
      },
      body);
}

const protocol::CallHeader* call_of(const Command& command) { return call_of(command.body); }

Level since_of(const Command::Body& body) {
  return std::visit([]<class Kind>(const Kind&) { return since_of<Kind>(); }, body);
}

std::string encode(const Command& command) {
  Packer packer;
  packer.put(kCommandVersion);
  packer.put(static_cast<Tag>(command.body.index()));
  packer.put(command.time);
  packer.put(command.epoch);
  std::visit([&](const auto& body) { packer.put(body); }, command.body);
  return packer.take();
}

Result<Command> decode_command(std::string_view bytes) {
  Unpacker unpacker(bytes);
  std::uint8_t version = 0;
  Tag tag = 0;
  Command command;
  unpacker.get(version);
  unpacker.get(tag);
  unpacker.get(command.time);
  unpacker.get(command.epoch);
  if (unpacker.level() > newest_level()) return too_new("a command of the log", unpacker.level());
  if (!unpacker.ok()) return Error{ErrorCode::Malformed, "a command is cut short"};
  if (version != kCommandVersion || tag >= std::variant_size_v<Command::Kinds>)
    return Error{ErrorCode::Malformed, "a command was written by another version of the metaserver"};
  become(command.body, tag);
  std::visit([&](auto& body) { unpacker.get(body); }, command.body);
  if (!unpacker.finished()) return Error{ErrorCode::Malformed, "a command is cut short, too long or impossible"};
  return command;
}

}  // namespace mendfs::metaserver
