// The requests of a master and its chunk servers, as clients of such systems send them (docs/using/other-protocols.md).
// Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/compat/text_port.h"
#include "gateway/site/backend.h"

namespace mendfs::gateway {

struct TextRequest {
  std::string verb;
  std::string name;
  std::string text;
};
/// VERB, VERB:NAME or WRITE_FILE:NAME:TEXT. Nothing for a write without a text: that is not the same as an empty one.
/// Pure.
std::optional<TextRequest> parse_text_request(std::string_view request);

/// Names the chunk server to talk to: the port of the first dataserver that is there.
class MasterPort final : public TextPort {
 public:
  MasterPort(Backend& backend, Logger& log, std::vector<std::uint16_t> chunk_ports)
      : TextPort(backend.tree.loop(), log), backend_(backend), chunk_ports_(std::move(chunk_ports)) {}

 private:
  Task<std::optional<std::string>> answer(std::string request, Address own) override;

  Backend& backend_;
  const std::vector<std::uint16_t> chunk_ports_;
};

/// Creates, writes, reads and deletes files of the gateway's folder.
class ChunkPort final : public TextPort {
 public:
  ChunkPort(Backend& backend, Logger& log) : TextPort(backend.tree.loop(), log), backend_(backend) {}

 private:
  enum class Use { Read, Change };
  Task<std::optional<std::string>> answer(std::string request, Address own) override;
  /// The answer for who may not use the file; nothing: he may.
  Task<std::optional<std::string>> refuse(std::string name, Use use);
  Task<std::string> write(std::string name, std::string text, const char* done);
  Task<std::string> read(std::string name);
  Task<std::string> remove(std::string name);

  Backend& backend_;
};

}  // namespace mendfs::gateway
