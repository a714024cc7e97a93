#include "tests/sim/cluster/message_log.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "protocol/block/data.h"
#include "protocol/block/map_data.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/write_data.h"
#include "protocol/common/fields.h"

namespace mendfs::sim {
namespace {

/// Visits fields(). The text of a value is empty if it says nothing.
class Describer {
 public:
  template <class T>
  void operator()(const char* name, const T& value) {
    if (const std::string text = of(value); !text.empty()) fields_.push_back(fmt::format("{}={}", name, text));
  }
  template <class T>
  void since(Level /*level*/, const char* name, const T& value) {
    (*this)(name, value);
  }

  template <class T>
  static std::string of(const T& value) {
    if constexpr (std::is_enum_v<T> || std::is_integral_v<T>) {
      return of_number(static_cast<std::uint64_t>(value));
    } else {
      Describer inner;
      const_cast<T&>(value).fields(inner);  // which only reads
      return inner.fields_.empty() ? "" : fmt::format("{{{}}}", fmt::join(inner.fields_, " "));
    }
  }
  template <class T>
  static std::string of(const std::vector<T>& values) {
    std::vector<std::string> texts;
    for (const T& value : values) texts.push_back(of(value));
    return texts.empty() ? "" : fmt::format("[{}]", fmt::join(texts, " "));
  }
  template <class T>
  static std::string of(const std::optional<T>& value) {
    return value ? fmt::format("({})", of(*value)) : "";
  }
  static std::string of(const std::vector<Digest>&) { return ""; }
  static std::string of(const Uuid& id) { return id.is_zero() ? "" : to_string(id).substr(0, 4); }

 private:
  static std::string of_number(std::uint64_t number) {
    if (number == 0) return "";
    const std::uint64_t epoch = number >> kEpochShift;
    return epoch == 0 ? std::to_string(number) : fmt::format("{}:{}", epoch, number - (epoch << kEpochShift));
  }

  std::vector<std::string> fields_;
};

template <class Body>
std::string describe_body(std::string_view packed) {
  const Result<Body> body = unpack<Body>(packed);
  return body.ok() ? Describer::of(*body) : body.error().message;
}

template <class Request>
std::string describe_as(const char* name, const protocol::MessageHeader& header, std::string_view body) {
  if (!header.reply) return fmt::format("#{} {} {}", header.id, name, describe_body<Request>(body));
  const bool is_ok = header.code == ErrorCode::Ok;
  return fmt::format("#{} {} answered {}", header.id, name,
                     is_ok ? describe_body<typename Request::Reply>(body) : header.message);
}

std::string describe_message(const Frame& frame) {
  using namespace protocol;
  Unpacker unpacker(frame.header);
  MessageHeader header;
  unpacker.get(header);
  if (!unpacker.ok()) return "";
  const std::string_view body = unpacker.rest();
  switch (header.type) {
    case MessageType::Write:
      return describe_as<WriteRequest>("Write", header, body);
    case MessageType::DirectWrite:
      return describe_as<DirectWriteRequest>("DirectWrite", header, body);
    case MessageType::Read:
      return describe_as<ReadRequest>("Read", header, body);
    case MessageType::Audit:
      return describe_as<AuditRequest>("Audit", header, body);
    case MessageType::Map:
      return describe_as<MapRequest>("Map", header, body);
    case MessageType::Repair:
      return describe_as<RepairRequest>("Repair", header, body);
    case MessageType::Sync:
      return describe_as<SyncRequest>("Sync", header, body);
    case MessageType::Forward:
      return describe_as<ForwardRequest>("Forward", header, body);
    case MessageType::Fetch:
      return describe_as<FetchRequest>("Fetch", header, body);
    case MessageType::List:
      return describe_as<ListRequest>("List", header, body);
    case MessageType::Handshake:
      return describe_as<HandshakeRequest>("Handshake", header, body);
    case MessageType::AskWrite:
      return describe_as<AskWriteRequest>("AskWrite", header, body);
    case MessageType::WriteAnew:
      return describe_as<WriteAnewRequest>("WriteAnew", header, body);
    case MessageType::Offer:
      return describe_as<OfferRequest>("Offer", header, body);
    case MessageType::Hello:
    case MessageType::Ping:
      break;
  }
  return "";
}

}  // namespace

void log_message(SimWorld& world, ProcessId from, ProcessId to, const Frame& frame) {
  const std::string& sender = world.processes()[from]->name();
  const std::string& receiver = world.processes()[to]->name();
  if (receiver.starts_with("meta") && !sender.starts_with("data")) return;
  const std::string text = describe_message(frame);
  if (text.empty()) return;
  fmt::print(stderr, "{:12.6f} {:6} > {:6} {}\n", std::chrono::duration<double>(world.now()).count(), sender, receiver,
             text);
}

}  // namespace mendfs::sim
