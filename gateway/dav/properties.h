// Properties of WebDAV (RFC 4918, 4): what PROPFIND and PROPPATCH ask, and what is answered. Live ones are the
// server's, and dead ones are whatever clients have set. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/http/xml.h"

namespace mendfs::gateway::dav {

using Properties = std::vector<XmlElement>;

/// Of the server, whether a file has it or not. No client can set it.
bool is_live(const XmlElement& property);

/// Whoever has a mount can store anything: what is not understood counts as none.
Properties parse_properties(std::string_view stored);
std::string write_properties(const Properties& properties);

/// Of a PROPFIND.
struct Question {
  bool wants_all = false;
  bool wants_values = true;
  Properties named;  // also beside all

  bool names(std::string_view live_name) const;
  bool needs_dead() const;
};
/// `body`: nothing if there is none.
Result<Question> parse_question(const std::optional<XmlElement>& body);

struct LiveProperty {
  std::string_view name;  // in the namespace DAV:
  std::string value;      // XML
};
/// The elements D:propstat for one file.
std::string answer_question(const Question& question, const std::vector<LiveProperty>& live, const Properties& dead);

/// Of a PROPPATCH: one of its instructions.
struct Patch {
  bool removes = false;
  XmlElement property;
};
Result<std::vector<Patch>> parse_patches(const XmlElement& body);
void apply_patches(const std::vector<Patch>& patches, Properties& properties);
enum class Patched {
  Yes,
  HasLive,  // so none was applied
  NoRoom,
};
/// The elements D:propstat.
std::string answer_patches(const std::vector<Patch>& patches, Patched outcome);

}  // namespace mendfs::gateway::dav
