#include "gateway/http/xml.h"

#include <expat.h>
#include <fmt/core.h>

#include <climits>
#include <cstdlib>
#include <memory>
#include <tuple>
#include <utility>

#include "base/text.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kXmlDepthMax = 64;
constexpr std::size_t kMemoryPerByte = 32;
constexpr std::size_t kMemoryForAll = 1u << 20;
/// Expat puts this between a namespace and a name. No name contains it.
constexpr char kSpaceEnd = '\n';
/// This namespace always has the prefix "xml".
constexpr std::string_view kSpaceOfXml = "http://www.w3.org/XML/1998/namespace";
constexpr const char* kTooMuchMemory = "it has too many tags, or too long namespaces, for its size";

/// Each name gets a copy of its namespace, in Expat too, so a short document can ask for gigabytes. The budget is
/// thread-local, because Expat does not tell its allocator which parser asks.
thread_local std::size_t xml_memory_left = 0;

bool take_xml_memory(std::size_t size) {
  if (size > xml_memory_left) return false;
  xml_memory_left -= size;
  return true;
}

constexpr XML_Memory_Handling_Suite kCountedMemory{
    [](std::size_t size) { return take_xml_memory(size) ? std::malloc(size) : nullptr; },
    [](void* old, std::size_t size) { return take_xml_memory(size) ? std::realloc(old, size) : nullptr; },
    [](void* old) { std::free(old); }};

std::pair<std::string, std::string> space_and_name(std::string_view both) {
  const std::size_t end = both.rfind(kSpaceEnd);
  if (end == std::string_view::npos) return {"", std::string(both)};
  return {std::string(both.substr(0, end)), std::string(both.substr(end + 1))};
}

/// Expat may go on calling for a moment after it was stopped.
struct XmlBuilder {
  void refuse(const char* why) {
    refusal = why;
    XML_StopParser(parser, XML_FALSE);
  }

  void begin(std::string_view name, const char** attributes) {
    if (refusal != nullptr) return;
    if (open.size() > kXmlDepthMax) return refuse("it nests deeper than 64 levels");
    if (!take_xml_memory(sizeof(XmlElement) + name.size())) return refuse(kTooMuchMemory);
    XmlElement& element = open.emplace_back();
    std::tie(element.space, element.name) = space_and_name(name);
    for (; *attributes != nullptr; attributes += 2) {
      const std::string_view both = attributes[0];
      if (!take_xml_memory(sizeof(XmlAttribute) + both.size())) return refuse(kTooMuchMemory);
      XmlAttribute& attribute = element.attributes.emplace_back();
      std::tie(attribute.space, attribute.name) = space_and_name(both);
      attribute.value = attributes[1];
    }
  }

  void end() {
    if (refusal != nullptr) return;
    open[open.size() - 2].children.push_back(std::move(open.back()));
    open.pop_back();
  }

  void add_text(const char* text, int size) {
    if (refusal != nullptr) return;
    XmlElement& element = open.back();
    (element.children.empty() ? element.text : element.children.back().tail)
        .append(text, static_cast<std::size_t>(size));
  }

  XML_Parser parser = nullptr;
  std::vector<XmlElement> open = std::vector<XmlElement>(1);  // the first stands for the document
  const char* refusal = nullptr;
};

XmlBuilder& builder_at(void* data) { return *static_cast<XmlBuilder*>(data); }

/// `around` is the default namespace that the element would inherit, or nullptr if that is not known.
void append_element(std::string& out, const XmlElement& element, const std::string* around) {
  const bool is_of_xml = element.space == kSpaceOfXml;
  const std::string tag = is_of_xml ? "xml:" + element.name : element.name;
  out.append("<").append(tag);
  if (!is_of_xml && (around == nullptr || *around != element.space))
    out.append(fmt::format(" xmlns=\"{}\"", xml_text(element.space)));
  for (std::size_t i = 0; i < element.attributes.size(); ++i) {
    const XmlAttribute& attribute = element.attributes[i];
    if (attribute.space.empty() || attribute.space == kSpaceOfXml)
      out.append(attribute.space.empty() ? " " : " xml:");
    else
      out.append(fmt::format(" xmlns:a{0}=\"{1}\" a{0}:", i, xml_text(attribute.space)));
    out.append(fmt::format("{}=\"{}\"", attribute.name, xml_text(attribute.value)));
  }
  if (element.text.empty() && element.children.empty()) {
    out.append("/>");
    return;
  }
  out.append(">").append(xml_text(element.text));
  for (const XmlElement& child : element.children) {
    append_element(out, child, is_of_xml ? around : &element.space);
    out.append(xml_text(child.tail));
  }
  out.append("</").append(tag).append(">");
}

}  // namespace

const XmlElement* XmlElement::child(std::string_view its_name) const {
  for (const XmlElement& one : children)
    if (one.name == its_name) return &one;
  return nullptr;
}

Result<XmlElement> parse_xml(std::string_view document) {
  const auto refused = [](std::string_view why) {
    return Error{ErrorCode::Malformed, fmt::format("the XML cannot be read: {}", why)};
  };
  if (document.size() > INT_MAX) return refused("it is too long");
  xml_memory_left = kMemoryPerByte * document.size() + kMemoryForAll;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(
      XML_ParserCreate_MM(nullptr, &kCountedMemory, &kSpaceEnd), &XML_ParserFree);
  if (!parser) return Error{ErrorCode::Internal, "there is no memory for XML"};
  XmlBuilder builder;
  builder.parser = parser.get();
  XML_SetUserData(parser.get(), &builder);
  XML_SetElementHandler(
      parser.get(),
      [](void* data, const char* name, const char** attributes) { builder_at(data).begin(name, attributes); },
      [](void* data, const char*) { builder_at(data).end(); });
  XML_SetCharacterDataHandler(parser.get(),
                              [](void* data, const char* text, int size) { builder_at(data).add_text(text, size); });
  XML_SetStartDoctypeDeclHandler(parser.get(), [](void* data, const char*, const char*, const char*, int) {
    builder_at(data).refuse("it has a DOCTYPE");
  });
  const XML_Status status = XML_Parse(parser.get(), document.data(), static_cast<int>(document.size()), XML_TRUE);
  if (builder.refusal != nullptr) return refused(builder.refusal);
  if (status == XML_STATUS_OK) return std::move(builder.open.front().children.front());
  const XML_Error error = XML_GetErrorCode(parser.get());
  if (error == XML_ERROR_NO_MEMORY) return refused(kTooMuchMemory);
#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION >= 209
  const auto line = XML_GetCurrentLineNumber64(parser.get());
#else
  const auto line = XML_GetCurrentLineNumber(parser.get());
#endif
  return refused(fmt::format("{} in line {}", XML_ErrorString(error), line));
}

std::string xml_text(std::string_view text) {
  const std::string valid = as_utf8(text);
  std::string out;
  out.reserve(valid.size());
  for (std::size_t i = 0; i < valid.size(); ++i) {
    const auto byte = static_cast<unsigned char>(valid[i]);
    if (byte == '<' || byte == '>' || byte == '&' || byte == '"') {
      out.append(byte == '<' ? "&lt;" : byte == '>' ? "&gt;" : byte == '&' ? "&amp;" : "&quot;");
    } else if (byte == '\t' || byte == '\n' || byte == '\r') {
      out.append(fmt::format("&#{};", unsigned{byte}));
    } else if (byte < ' ') {
      out.append(fmt::format("\\x{:02X}", byte));
    } else if (byte == 0xef && (valid.compare(i, 3, "\xef\xbf\xbe") == 0 || valid.compare(i, 3, "\xef\xbf\xbf") == 0)) {
      i += 2;  // U+FFFE and U+FFFF are no characters
      out.append(fmt::format("\\xEF\\xBF\\x{:02X}", static_cast<unsigned char>(valid[i])));
    } else {
      out.push_back(valid[i]);
    }
  }
  return out;
}

std::string write_xml(const XmlElement& element) {
  std::string out;
  append_element(out, element, nullptr);
  return out;
}

}  // namespace mendfs::gateway
