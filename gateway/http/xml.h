// The small XML documents in bodies of requests, read by Expat, and text for those of answers. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs::gateway {

struct XmlAttribute {
  std::string space;  // the URI of its namespace; empty: none
  std::string name;
  std::string value;
};

struct XmlElement {
  std::string space;  // the URI of its namespace; empty: none
  std::string name;
  std::string text;  // before the first child
  std::vector<XmlElement> children;
  std::vector<XmlAttribute> attributes;
  std::string tail;  // the text between its end and the next tag

  /// Returns the first child of this name in any namespace, or nullptr.
  const XmlElement* child(std::string_view its_name) const;
};

/// Returns the root, with all text in UTF-8. Fails with Malformed if the document is no XML, has a DOCTYPE (so there
/// are no entities), nests deeper than 64 levels, or would take more memory than 32 times its size plus 1 MiB.
Result<XmlElement> parse_xml(std::string_view document);

/// Escapes text for content, and for attributes in double quotes. Bytes that XML cannot hold are written as \x01.
std::string xml_text(std::string_view text);

/// Writes the element without its tail. The text declares all its namespaces, so it means the same wherever it stands.
std::string write_xml(const XmlElement& element);

}  // namespace mendfs::gateway
