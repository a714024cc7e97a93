#include "gateway/dav/properties.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/dav/call.h"

namespace mendfs::gateway::dav {
namespace {

/// The names are limited because the answer repeats them for each file of a folder.
constexpr std::size_t kNamedCountMax = 256;
constexpr std::size_t kNamedSizeMax = 32u << 10;
/// xml:lang is limited because it is copied into each property.
constexpr std::size_t kLanguageSizeMax = 64;

constexpr std::string_view kLiveNames[] = {"resourcetype",  "getcontentlength",      "getcontenttype",
                                           "getetag",       "getlastmodified",       "supportedlock",
                                           "lockdiscovery", "quota-available-bytes", "quota-used-bytes"};

XmlElement name_alone(const XmlElement& property) {
  XmlElement bare;
  bare.space = property.space;
  bare.name = property.name;
  return bare;
}

template <class Many>
auto find_property(Many& properties, const XmlElement& wanted) {
  return std::find_if(properties.begin(), properties.end(),
                      [&](const XmlElement& one) { return one.name == wanted.name && one.space == wanted.space; });
}

bool is_time(const XmlElement& property) { return property.space == kSpace && property.name == "lastmodified"; }

Error too_many_properties() {
  return {ErrorCode::TooBig, "a request names at most 256 properties, whose names have at most 32 KiB together"};
}

std::string propstat(const std::string& properties, std::string_view status, std::string_view more = "") {
  if (properties.empty()) return "";
  return fmt::format("<D:propstat><D:prop>{}</D:prop><D:status>HTTP/1.1 {}</D:status>{}</D:propstat>", properties,
                     status, more);
}

const XmlAttribute* language_of(const XmlElement& element) {
  for (const XmlAttribute& attribute : element.attributes)
    if (attribute.name == "lang" && attribute.space == "http://www.w3.org/XML/1998/namespace") return &attribute;
  return nullptr;
}

}  // namespace

bool is_live(const XmlElement& property) {
  return property.space == kSpace &&
         std::find(std::begin(kLiveNames), std::end(kLiveNames), property.name) != std::end(kLiveNames);
}

Properties parse_properties(std::string_view stored) {
  Result<XmlElement> root = parse_xml(stored);
  if (!root) return {};
  std::erase_if(root->children, is_live);
  return std::move(root->children);
}

std::string write_properties(const Properties& properties) {
  std::string text = "<properties>";
  for (const XmlElement& property : properties) text += write_xml(property);
  return text + "</properties>";
}

void add_display_name(Properties& properties, const std::string& name) {
  XmlElement property;
  property.space = kSpace;
  property.name = "displayname";
  property.text = name;
  if (find_property(properties, property) == properties.end()) properties.push_back(std::move(property));
}

bool Question::names(std::string_view live_name) const {
  return std::any_of(named.begin(), named.end(),
                     [&](const XmlElement& one) { return one.space == kSpace && one.name == live_name; });
}

bool Question::needs_dead() const { return wants_all || !std::all_of(named.begin(), named.end(), is_live); }

Result<Question> parse_question(const std::optional<XmlElement>& body) {
  Question question;
  question.wants_values = !body || child_of(*body, "propname") == nullptr;
  question.wants_all = !body || !question.wants_values || child_of(*body, "allprop") != nullptr;
  const XmlElement* list = body ? child_of(*body, question.wants_all ? "include" : "prop") : nullptr;
  if (list == nullptr && !question.wants_all)
    return Error{ErrorCode::Malformed, "propfind has one of the elements prop, allprop and propname"};
  if (list == nullptr) return question;
  std::size_t size = 0;
  for (const XmlElement& property : list->children) {
    size += property.space.size() + property.name.size();
    if (list->children.size() > kNamedCountMax || size > kNamedSizeMax) return too_many_properties();
    if (find_property(question.named, property) == question.named.end()) question.named.push_back(name_alone(property));
  }
  return question;
}

std::string answer_question(const Question& question, const std::vector<LiveProperty>& live, const Properties& dead) {
  std::string found;
  for (const LiveProperty& one : live)
    if (question.wants_all || question.names(one.name))
      found += fmt::format("<D:{0}>{1}</D:{0}>", one.name, question.wants_values ? one.value : "");
  if (question.wants_all)
    for (const XmlElement& one : dead) found += question.wants_values ? write_xml(one) : write_xml(name_alone(one));
  std::string missing;
  for (const XmlElement& wanted : question.named) {
    const auto is_it = [&](const LiveProperty& one) { return wanted.space == kSpace && wanted.name == one.name; };
    if (std::any_of(live.begin(), live.end(), is_it)) continue;
    const auto stored = find_property(dead, wanted);
    if (stored == dead.end())
      missing += write_xml(wanted);
    else if (!question.wants_all)
      found += write_xml(*stored);
  }
  // An answer has one propstat at least.
  return propstat(found.empty() && missing.empty() ? " " : found, "200 OK") + propstat(missing, "404 Not Found");
}

Result<std::vector<Patch>> parse_patches(const XmlElement& body) {
  std::vector<Patch> patches;
  for (const XmlElement& instruction : body.children) {
    const XmlElement* list = child_of(instruction, "prop");
    if (instruction.space != kSpace || (instruction.name != "set" && instruction.name != "remove")) continue;
    if (list == nullptr) return Error{ErrorCode::Malformed, "set and remove have an element prop"};
    for (const XmlElement& property : list->children) {
      if (patches.size() == kNamedCountMax) return too_many_properties();
      Patch& patch = patches.emplace_back(Patch{instruction.name == "remove", property});
      // A value inherits xml:lang from the elements around it (RFC 4918, 4.3).
      for (const XmlElement* around : {list, &instruction, &body}) {
        const XmlAttribute* language = language_of(*around);
        if (language == nullptr || language_of(patch.property) != nullptr) continue;
        if (language->value.size() > kLanguageSizeMax) return Error{ErrorCode::TooBig, "xml:lang has at most 64 bytes"};
        patch.property.attributes.push_back(*language);
      }
    }
  }
  if (patches.empty()) return Error{ErrorCode::Malformed, "propertyupdate sets or removes a property"};
  return patches;
}

std::optional<std::string> time_in(const std::vector<Patch>& patches) {
  std::optional<std::string> time;
  for (const Patch& patch : patches)
    if (!patch.removes && is_time(patch.property)) time = trimmed(patch.property.text);
  return time;
}

void apply_patches(const std::vector<Patch>& patches, Properties& properties) {
  for (const Patch& patch : patches) {
    if (const auto old = find_property(properties, patch.property); old != properties.end()) properties.erase(old);
    if (!patch.removes && !is_time(patch.property)) properties.push_back(patch.property);
  }
}

std::string answer_patches(const std::vector<Patch>& patches, Patched outcome) {
  Properties told;
  std::string guilty;
  std::string others;
  for (const Patch& patch : patches) {
    if (find_property(told, patch.property) != told.end()) continue;
    told.push_back(name_alone(patch.property));
    const bool is_guilty =
        outcome == Patched::HasLive ? is_live(patch.property) : outcome == Patched::NoRoom && !patch.removes;
    (is_guilty ? guilty : others) += write_xml(told.back());
  }
  if (outcome == Patched::Yes) return propstat(others, "200 OK");
  const std::string first =
      outcome == Patched::NoRoom
          ? propstat(guilty, "507 Insufficient Storage")
          : propstat(guilty, "403 Forbidden", "<D:error><D:cannot-modify-protected-property/></D:error>");
  return first + propstat(others, "424 Failed Dependency");
}

}  // namespace mendfs::gateway::dav
