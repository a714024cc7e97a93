#include "tests/sim/gateway/answers.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <optional>

#include "gateway/http/xml.h"

namespace mendfs::sim {
namespace {

constexpr std::string_view kVersion = "HTTP/1.1 ";

bool has(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

std::size_t number_at(std::string_view text, int base = 10) {
  std::size_t number = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

/// Takes what stands before `end` off the text, and `end` too. Nothing: there is no such end.
std::optional<std::string_view> take_until(std::string_view& text, std::string_view end) {
  const std::size_t at = text.find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view taken = text.substr(0, at + end.size());
  text.remove_prefix(taken.size());
  return taken;
}

/// Nothing: it is not whole.
std::optional<std::string> take_body(std::string_view head, std::string_view& rest) {
  std::string body;
  const auto take = [&](std::size_t size) {
    const std::string_view piece = rest.substr(0, size);
    body.append(piece);
    rest.remove_prefix(piece.size());
    return piece.size() == size;
  };
  if (take_until(head, "\r\nContent-Length: ")) return take(number_at(head)) ? std::optional(body) : std::nullopt;
  if (!has(head, "\r\nTransfer-Encoding: chunked\r\n"))
    return has(head, "\r\nConnection: close\r\n") && take(rest.size()) ? std::optional(body) : std::nullopt;
  while (const std::optional<std::string_view> line = take_until(rest, "\r\n")) {
    const std::size_t size = number_at(*line, 16);
    if (!take(size) || take_until(rest, "\r\n") != "\r\n") break;
    if (size == 0) return body;
  }
  return std::nullopt;
}

std::string flaw_in_body(std::string_view sent, std::string_view head, std::size_t status, const std::string& body) {
  const bool is_json = has(head, "\r\nContent-Type: application/json\r\n");
  if (is_json && (has(body, std::string_view("\0", 1)) || !nlohmann::json::accept(body))) return "its JSON is none";
  const bool is_xml = has(head, "\r\nContent-Type: application/xml");
  if (is_xml && !gateway::parse_xml(body).ok()) return "its XML is none";
  const bool tells_error = is_xml ? has(body, "<message>") : is_json && has(body, "\"error\":\"");
  if (status >= 400 && !tells_error) return "an error is not told in JSON or XML";
  // A node that cannot be added or started, and a key whose file was written under /fs.
  const bool may_be_500 = (has(sent, "nodes") && !has(body, "a bug")) || has(body, "The file of this key");
  if (status == 500 && !may_be_500) return "it is 500";
  return "";
}

}  // namespace

std::string flaw_in_answers(std::string_view sent, std::string_view heard) {
  while (!heard.empty()) {
    const std::optional<std::string_view> head = take_until(heard, "\r\n\r\n");
    if (!head || !head->starts_with(kVersion)) return "an answer has no head";
    const std::size_t status = number_at(head->substr(kVersion.size()));
    if (status == 100) continue;
    if (!has(*head, "\r\nDate: ")) return "an answer has no date";
    if (std::count(head->begin(), head->end(), '\r') != std::count(head->begin(), head->end(), '\n'))
      return "a value has left its line";
    const bool may_be_to_head = has(sent, "HEAD ") && (heard.empty() || heard.starts_with(kVersion));
    if (status != 204 && status != 304 && !may_be_to_head) {
      const std::optional<std::string> body = take_body(*head, heard);
      if (!body) return "an answer is not whole";
      if (std::string flaw = flaw_in_body(sent, *head, status, *body); !flaw.empty()) return flaw;
    }
    if (has(*head, "\r\nConnection: close\r\n") && !heard.empty()) return "something follows the last answer";
  }
  return "";
}

}  // namespace mendfs::sim
