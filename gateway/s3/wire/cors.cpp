#include "gateway/s3/wire/cors.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/http/xml.h"
#include "gateway/s3/wire/documents.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kCorsRuleCountMax = 100;
/// Each is compared with all that the rules allow.
constexpr std::size_t kAskedHeaderCountMax = 100;

constexpr std::pair<std::string_view, std::vector<std::string> CorsRule::*> kCorsElements[] = {
    {"ID", &CorsRule::id},
    {"AllowedOrigin", &CorsRule::origins},
    {"AllowedMethod", &CorsRule::methods},
    {"AllowedHeader", &CorsRule::headers},
    {"ExposeHeader", &CorsRule::exposed},
    {"MaxAgeSeconds", &CorsRule::max_age}};

Result<CorsRule> cors_rule_of(const XmlElement& element) {
  CorsRule rule;
  for (const XmlElement& child : element.children) {
    const auto* const known = std::find_if(std::begin(kCorsElements), std::end(kCorsElements),
                                           [&](const auto& one) { return one.first == child.name; });
    if (known == std::end(kCorsElements)) return fault(kMalformedXml, "a CORSRule has no " + child.name);
    std::string text = child.text;
    std::replace(text.begin(), text.end(), '\n', ' ');
    if (child.name != "ID" && std::count(text.begin(), text.end(), '*') > 1)
      return fault(kInvalidRequest, "an " + child.name + " has one * at most");
    (rule.*known->second).emplace_back(trimmed(text));
  }
  if (element.name != "CORSRule" || rule.origins.empty() || rule.methods.empty())
    return fault(kMalformedXml, "each CORSRule needs an AllowedOrigin and an AllowedMethod");
  if (rule.id.size() > 1 || rule.max_age.size() > 1 || (!rule.max_age.empty() && !number_of(rule.max_age.front())))
    return fault(kMalformedXml, "a CORSRule has at most one ID, and one number as MaxAgeSeconds");
  for (const std::string& method : rule.methods)
    if (method != "GET" && method != "HEAD" && method != "PUT" && method != "POST" && method != "DELETE")
      return fault(kInvalidRequest, "an AllowedMethod is GET, HEAD, PUT, POST or DELETE");
  return rule;
}

bool fits_a_pattern(const std::vector<std::string>& patterns, std::string_view text) {
  return std::any_of(patterns.begin(), patterns.end(), [&](std::string_view pattern) {
    const std::size_t star = pattern.find('*');
    if (star == std::string_view::npos) return equals_in_any_case(pattern, text);
    const std::string_view end = pattern.substr(star + 1);
    return text.size() >= star + end.size() && equals_in_any_case(pattern.substr(0, star), text.substr(0, star)) &&
           equals_in_any_case(end, text.substr(text.size() - end.size()));
  });
}

bool allows_headers(const CorsRule& rule, std::string_view names) {
  for (std::size_t count = 1; !names.empty(); ++count) {
    const std::string_view name = trimmed(take_until(names, ','));
    if (count > kAskedHeaderCountMax || (!name.empty() && !fits_a_pattern(rule.headers, name))) return false;
  }
  return true;
}

}  // namespace

Result<CorsRules> parse_cors(std::string_view xml) {
  if (xml.size() > kCorsSizeMax) return fault(kInvalidRequest, "the CORS rules of a bucket have at most 64 KiB");
  const Result<XmlElement> root = parse_xml(xml);
  if (!root) return fault(kMalformedXml, root.error().message);
  if (root->name != "CORSConfiguration" || root->children.empty() || root->children.size() > kCorsRuleCountMax)
    return fault(kMalformedXml, "the body is a CORSConfiguration with 1 to 100 rules");
  CorsRules rules;
  for (const XmlElement& element : root->children) {
    MENDFS_TRY(rules.emplace_back(), cors_rule_of(element));
  }
  return rules;
}

Reply cors_document(const CorsRules& rules) {
  Document document("CORSConfiguration");
  for (const CorsRule& rule : rules) {
    document.open("CORSRule");
    for (const auto& [name, texts] : kCorsElements)
      for (const std::string& text : rule.*texts) document.add(name, text);
    document.close();
  }
  return document.reply();
}

std::vector<Field> cors_fields(const CorsRules& rules, const Head& head) {
  const std::string origin = head.field("origin").value_or("");
  const std::string method = head.field("access-control-request-method").value_or(head.method);
  const std::string headers = head.field("access-control-request-headers").value_or("");
  const auto rule = std::find_if(rules.begin(), rules.end(), [&](const CorsRule& one) {
    return fits_a_pattern(one.origins, origin) && fits_a_pattern(one.methods, method) && allows_headers(one, headers);
  });
  if (origin.empty() || rule == rules.end()) return {};
  const bool is_for_all = std::find(rule->origins.begin(), rule->origins.end(), "*") != rule->origins.end();
  const auto list = [](const std::vector<std::string>& texts) { return fmt::format("{}", fmt::join(texts, ", ")); };
  std::vector<Field> fields{{"Access-Control-Allow-Origin", is_for_all ? "*" : origin},
                            {"Access-Control-Allow-Credentials", is_for_all ? "" : "true"},
                            {"Access-Control-Allow-Methods", list(rule->methods)},
                            {"Access-Control-Allow-Headers", headers},
                            {"Access-Control-Expose-Headers", list(rule->exposed)},
                            {"Access-Control-Max-Age", list(rule->max_age)}};
  std::erase_if(fields, [](const Field& field) { return field.value.empty(); });
  return fields;
}

}  // namespace mendfs::gateway::s3
