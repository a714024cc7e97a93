#include "gateway/http/xml.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway {
namespace {

std::string times(std::size_t count, const std::string& text) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string why_refused(const std::string& document) {
  const Result<XmlElement> root = parse_xml(document);
  return root.code() == ErrorCode::Malformed ? root.error().message : "not refused";
}

}  // namespace

TEST_CASE("XML is read with its namespaces, and written so that it means the same", "[gateway]") {
  const Result<XmlElement> root = parse_xml(
      "\xef\xbb\xbf<p:a xmlns:p='urn:&amp;' xml:lang='de' p:k='&#10;\"'>x&lt;<b/>y<p:c><![CDATA[&]]></p:c></p:a>");
  REQUIRE(root.ok());
  CHECK(root->space == "urn:&");
  CHECK(root->text == "x<");
  CHECK(root->child("c")->text == "&");
  CHECK(root->child("d") == nullptr);
  const std::string written = write_xml(*root);
  CHECK(written ==
        "<a xmlns=\"urn:&amp;\" xml:lang=\"de\" xmlns:a1=\"urn:&amp;\" a1:k=\"&#10;&quot;\">x&lt;<b xmlns=\"\"/>y"
        "<c>&amp;</c></a>");
  CHECK(write_xml(*parse_xml(written)) == written);
  CHECK(parse_xml(std::string("\xff\xfe<\0a\0/\0>\0", 10))->name == "a");
}

TEST_CASE("Any bytes become text of XML", "[gateway]") {
  const std::string text = xml_text("\x01\xe9\xef\xbf\xbf]]>\r");
  CHECK(parse_xml("<a>" + text + "</a>")->text == "\\x01\\xE9\\xEF\\xBF\\xBF]]>\r");
}

TEST_CASE("XML that would take much is refused, and a long list is not", "[gateway]") {
  using Catch::Contains;
  for (const char* document : {"", "<a>", "<a/><b/>", "<p:a/>", "<a>&b;</a>", "<a xmlns:p=''/>"})
    CHECK_THAT(why_refused(document), Contains("in line 1"));
  CHECK_THAT(why_refused("<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>"), Contains("DOCTYPE"));
  CHECK(parse_xml(times(64, "<a>") + times(64, "</a>")).ok());
  CHECK_THAT(why_refused(times(65, "<a>") + times(65, "</a>")), Contains("64 levels"));
  const std::string head = "<a xmlns:p='" + times(20'000, "u") + "'";
  CHECK_THAT(why_refused(head + ">" + times(5000, "<p:b/>") + "</a>"), Contains("namespaces"));
  std::string attributes;
  for (int i = 0; i < 5000; ++i) attributes += " p:b" + std::to_string(i) + "=''";
  CHECK_THAT(why_refused(head + attributes + "/>"), Contains("namespaces"));
  const std::string part = "<Part><ETag>1</ETag><PartNumber>1</PartNumber><CRC>1</CRC><SHA>1</SHA></Part>";
  const Result<XmlElement> list =
      parse_xml("<List xmlns='http://s3.amazonaws.com/doc/2006-03-01/'>" + times(10'000, part) + "</List>");
  CHECK(list->children.size() == 10'000);
}

}  // namespace mendfs::gateway
