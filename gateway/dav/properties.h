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

/// Returns whether the server keeps this property, even if some file lacks it. No client can set it.
bool is_live(const XmlElement& property);

/// Anybody with a mount can store any text, so text that cannot be parsed counts as no properties.
Properties parse_properties(std::string_view stored);
std::string write_properties(const Properties& properties);
/// Adds displayname, unless a client has set one.
void add_display_name(Properties& properties, const std::string& name);

/// This is what a PROPFIND asks for.
struct Question {
  bool wants_all = false;
  bool wants_values = true;
  Properties named;  // may be given together with wants_all

  bool names(std::string_view live_name) const;
  bool needs_dead() const;
};
/// A request without a body asks for all properties.
Result<Question> parse_question(const std::optional<XmlElement>& body);

struct LiveProperty {
  std::string_view name;  // in the namespace DAV:
  std::string value;      // XML
};
/// Returns the elements D:propstat for one file.
std::string answer_question(const Question& question, const std::vector<LiveProperty>& live, const Properties& dead);

/// A patch is one instruction of a PROPPATCH.
struct Patch {
  bool removes = false;
  XmlElement property;
};
Result<std::vector<Patch>> parse_patches(const XmlElement& body);
/// Returns the last value that they give to lastmodified. That sets the file's time, and apply_patches() leaves it out.
std::optional<std::string> time_in(const std::vector<Patch>& patches);
void apply_patches(const std::vector<Patch>& patches, Properties& properties);
enum class Patched {
  Yes,
  HasLive,  // so none was applied
  NoRoom,
};
/// Returns the elements D:propstat.
std::string answer_patches(const std::vector<Patch>& patches, Patched outcome);

}  // namespace mendfs::gateway::dav
