#include "gateway/s3/wire/documents.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/text.h"
#include "gateway/http/xml.h"
#include "gateway/s3/wire/record.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kDeletionsMax = 1000;
constexpr std::size_t kLocationSizeMax = 64;

Result<XmlElement> root_of(std::string_view xml, const std::string& name) {
  Result<XmlElement> root = parse_xml(xml);
  if (!root) return fault(kMalformedXml, root.error().message);
  if (root->name != name) return fault(kMalformedXml, "the body must be an element " + name);
  return root;
}

std::optional<std::string> text_in(const XmlElement& element, std::string_view name) {
  const XmlElement* child = element.child(name);
  if (child == nullptr) return std::nullopt;
  return child->text;
}

/// Returns the size of the first character if XML cannot hold that, and 0 otherwise.
std::size_t forbidden_size(std::string_view text) {
  if (text.starts_with("\xEF\xBF\xBE") || text.starts_with("\xEF\xBF\xBF")) return 3;
  const auto byte = static_cast<unsigned char>(text.front());
  return byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r' ? 1 : 0;
}

/// Percent-encodes what XML cannot hold, and "%" itself, whether they stand there as characters or as references.
/// Requires: there is no CDATA.
std::string with_forbidden_encoded(std::string_view xml) {
  std::string text;
  while (!xml.empty()) {
    std::size_t size = std::max<std::size_t>(forbidden_size(xml), 1);
    std::string character(xml.substr(0, size));
    if (xml.starts_with("&#")) {
      std::string_view rest = xml.substr(2);
      const std::string_view digits = take_until(rest, ';');
      size = xml.size() - rest.size();
      const std::uint64_t code =
          (digits.starts_with('x') ? number_of(digits.substr(1), 16) : number_of(digits)).value_or('&');
      if (code < 0x80) character = std::string(1, static_cast<char>(code));
      if (code == 0xFFFE || code == 0xFFFF) character = code == 0xFFFE ? "\xEF\xBF\xBE" : "\xEF\xBF\xBF";
    }
    if (character == "%" || !fits_xml(character))
      text += encode_percent(character);
    else
      text += xml.substr(0, size);
    xml.remove_prefix(size);
  }
  return text;
}

Reply xml_reply(unsigned status, std::string text) {
  return {status, {{"Content-Type", "application/xml"}}, std::move(text)};
}

}  // namespace

bool fits_xml(std::string_view text) {
  for (; !text.empty(); text.remove_prefix(1))
    if (forbidden_size(text) > 0) return false;
  return true;
}

Document::Document(const char* root) : text_(kXmlDeclaration) {
  open(root, " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"");
}

Document& Document::add_text(std::string_view text) {
  for (const char c : text) {
    if (c == '&' || c == '<' || c == '>' || static_cast<unsigned char>(c) < ' ')
      text_.append(fmt::format("&#{};", static_cast<int>(c)));
    else
      text_.push_back(c);
  }
  return *this;
}

Document& Document::add(std::string_view name, std::string_view text) {
  text_.append("<").append(name).append(">");
  add_text(text);
  text_.append("</").append(name).append(">");
  return *this;
}

Document& Document::add_checksum(const Checksum& checksum) {
  if (!checksum.algorithm || checksum.value.empty()) return *this;
  return add("Checksum" + name_of(*checksum.algorithm), checksum.value);
}

Document& Document::open(const char* name, const char* attributes) {
  text_.append("<").append(name).append(attributes).append(">");
  open_.push_back(name);
  return *this;
}

Document& Document::close() {
  text_.append("</").append(open_.back()).append(">");
  open_.pop_back();
  return *this;
}

Reply Document::reply() {
  while (!open_.empty()) close();
  return xml_reply(200, std::move(text_));
}

Reply error_reply(const Failure& failure, std::string_view request_id) {
  Reply reply = xml_reply(failure.status,
                          fmt::format("{}<Error><Code>{}</Code><Message>{}</Message><RequestId>{}</RequestId></Error>",
                                      kXmlDeclaration, failure.code, xml_text(failure.sentence), request_id));
  if (failure.status == 503) reply.fields.push_back({"Retry-After", "5"});
  return reply;
}

const char* type_of(const Checksum& checksum) { return checksum.is_composite ? "COMPOSITE" : "FULL_OBJECT"; }

Result<std::vector<ListedPart>> parse_part_list(std::string_view xml) {
  MENDFS_TRY(const XmlElement root, root_of(xml, "CompleteMultipartUpload"));
  std::vector<ListedPart> parts;
  for (const XmlElement& element : root.children) {
    const std::optional<std::uint64_t> number = number_of(trimmed(text_in(element, "PartNumber").value_or("")));
    const std::optional<std::string> etag = text_in(element, "ETag");
    if (element.name != "Part" || !number || !etag)
      return fault(kMalformedXml, "each Part has a PartNumber and an ETag");
    if (*number == 0 || *number > kPartNumberMax) return fault(kInvalidPart, "parts have numbers from 1 to 10000");
    if (!parts.empty() && *number <= parts.back().number)
      return fault(kInvalidPartOrder, "the parts must be listed in the order of their numbers, each once");
    ListedPart& part = parts.emplace_back();
    part.number = static_cast<std::uint32_t>(*number);
    part.etag = trimmed(*etag);
    std::erase(part.etag, '"');
    for (const XmlElement& child : element.children) {
      if (!child.name.starts_with("Checksum") || child.text.empty()) continue;
      part.checksum.algorithm = algorithm_named(child.name.substr(std::string_view("Checksum").size()));
      part.checksum.value = child.text;
    }
  }
  if (parts.empty()) return fault(kMalformedXml, "an upload has at least one part");
  return parts;
}

Result<Deletions> parse_deletions(std::string_view xml) {
  Result<XmlElement> parsed = root_of(xml, "Delete");
  // Clients write any key into the XML, also one that XML cannot hold.
  const bool is_encoded = !parsed && !xml.contains("<![CDATA[");
  if (is_encoded) parsed = root_of(with_forbidden_encoded(xml), "Delete");
  MENDFS_TRY(const XmlElement root, std::move(parsed));
  Deletions deletions;
  deletions.is_quiet = lower_case(text_in(root, "Quiet").value_or("")) == "true";
  for (const XmlElement& element : root.children) {
    if (element.name == "Quiet") continue;
    std::optional<std::string> key = text_in(element, "Key");
    if (key && is_encoded) key = decode_percent(*key);
    if (element.name != "Object" || !key) return fault(kMalformedXml, "each Object has a Key");
    for (const XmlElement& child : element.children)
      if (child.name != "Key" && child.name != "VersionId" && child.name != "ETag")
        return fault(kNotImplemented, "the condition " + child.name + " is not implemented");
    deletions.objects.push_back({std::move(*key), text_in(element, "VersionId"), text_in(element, "ETag")});
  }
  if (deletions.objects.empty() || deletions.objects.size() > kDeletionsMax)
    return fault(kMalformedXml, "a request deletes 1 to 1000 objects");
  return deletions;
}

Result<Fields> parse_tags(std::string_view xml) {
  MENDFS_TRY(const XmlElement root, root_of(xml, "Tagging"));
  const XmlElement* set = root.child("TagSet");
  if (set == nullptr) return fault(kMalformedXml, "the TagSet is missing");
  Fields tags;
  for (const XmlElement& tag : set->children) {
    if (!tags.emplace(text_in(tag, "Key").value_or(""), text_in(tag, "Value").value_or("")).second)
      return fault(kInvalidTag, "two tags have the same key");
  }
  MENDFS_TRY_VOID(check_tags(tags));
  return tags;
}

Result<std::string> parse_location(std::string_view xml) {
  if (xml.empty()) return std::string();
  MENDFS_TRY(const XmlElement root, root_of(xml, "CreateBucketConfiguration"));
  for (const XmlElement& child : root.children)
    if (child.name != "LocationConstraint")
      return fault(kNotImplemented, child.name + " of a bucket is not implemented");
  std::string location = text_in(root, "LocationConstraint").value_or("");
  if (location.size() > kLocationSizeMax) return fault(kInvalidArgument, "a location has at most 64 bytes");
  return location;
}

}  // namespace mendfs::gateway::s3
