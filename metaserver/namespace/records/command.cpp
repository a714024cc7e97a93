#include "metaserver/namespace/records/command.h"

#include <algorithm>
#include <array>
#include <type_traits>
#include <utility>

namespace mendfs::metaserver {

namespace {

constexpr std::uint8_t kCommandVersion = 1;
using Tag = std::uint8_t;

template <class... All>
constexpr std::array<Tag, sizeof...(All)> command_tags(std::type_identity<std::variant<All...>> /*kinds*/) {
  return {kTraitsOf<All>.tag...};
}

/// The tags are in the order of Command::Kinds.
constexpr auto kCommandTags = command_tags(std::type_identity<Command::Kinds>());
static_assert(std::ranges::all_of(kCommandTags, [](Tag tag) { return std::ranges::count(kCommandTags, tag) == 1; }),
              "two commands have the same tag, or a command has inherited the kTraits of its base");

/// Gives `body` the kind at this place of the variant, with its defaults. That place must exist.
template <class... All>
void become(std::variant<All...>& body, std::size_t wanted) {
  std::size_t place = 0;
  (void)((place++ == wanted && (body.template emplace<All>(), true)) || ...);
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

CommandTraits traits_of(const Command::Body& body) {
  return std::visit(
      []<class Kind>([[maybe_unused]] const Kind& kind) {
        CommandTraits traits = kTraitsOf<Kind>;
        if constexpr (requires { &Kind::adjust; }) kind.adjust(traits);
        return traits;
      },
      body);
}

std::string encode(const Command& command) {
  Packer packer;
  packer.put(kCommandVersion);
  packer.put(traits_of(command.body).tag);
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
  const auto place = static_cast<std::size_t>(std::ranges::find(kCommandTags, tag) - kCommandTags.begin());
  if (version != kCommandVersion || place == kCommandTags.size())
    return Error{ErrorCode::Malformed, "a command was written by another version of the metaserver"};
  become(command.body, place);
  std::visit([&](auto& body) { unpacker.get(body); }, command.body);
  if (!unpacker.finished()) return Error{ErrorCode::Malformed, "a command is cut short, too long or impossible"};
  return command;
}

}  // namespace mendfs::metaserver
