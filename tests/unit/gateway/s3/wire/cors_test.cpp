#include "gateway/s3/wire/cors.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway::s3::cors_test {
namespace {

Result<CorsRules> rule_for(const std::string& origin, const std::string& more = "") {
  return parse_cors("<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>" + origin +
                    "</AllowedOrigin>" + more + "</CORSRule></CORSConfiguration>");
}

std::string allowed(const std::string& pattern, const std::string& origin) {
  Head head;
  head.method = "GET";
  head.fields["origin"] = origin;
  const std::vector<Field> fields = cors_fields(*rule_for(pattern), head);
  return fields.empty() ? "no" : fields.front().value;
}

}  // namespace

TEST_CASE("An origin must fit all of a pattern", "[s3]") {
  CHECK(allowed("*", "https://a.example") == "*");
  CHECK(allowed("\r\n  https://A.example\r\n", "https://a.example") == "https://a.example");
  CHECK(allowed("https://*.a.example", "https://b.a.example") == "https://b.a.example");
  CHECK(allowed("https://*.a.example", "https://a.example") == "no");
  CHECK(allowed("https://a.example", "https://a.example.test") == "no");
  CHECK(allowed("ab*bc", "abc") == "no");
}

TEST_CASE("CORS rules that would be misunderstood are refused", "[s3]") {
  CHECK(rule_for("*", "<MaxAgeSeconds>5</MaxAgeSeconds>").ok());
  CHECK_FALSE(rule_for("*", "<MaxAgeSeconds>soon</MaxAgeSeconds>").ok());
  CHECK_FALSE(rule_for("*", "<AllowedMethod>*</AllowedMethod>").ok());
  CHECK_FALSE(rule_for("*", "<AllowedOrigins>a</AllowedOrigins>").ok());
  CHECK_FALSE(rule_for("*", "</CORSRule><CORSRule>").ok());
  CHECK_FALSE(rule_for("*.*").ok());
  CHECK_FALSE(rule_for(std::string(kCorsSizeMax, 'a')).ok());
  CHECK_FALSE(parse_cors("<CORSConfiguration/>").ok());
}

}  // namespace mendfs::gateway::s3::cors_test
