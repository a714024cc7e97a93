// The rules by which pages of other sites may use a bucket (CORS). Pure; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/s3/wire/head.h"

namespace mendfs::gateway::s3 {

constexpr std::size_t kCorsSizeMax = 64u << 10;

/// An origin or a header may have one "*", which stands for any text.
struct CorsRule {
  std::vector<std::string> id;  // one at most
  std::vector<std::string> origins;
  std::vector<std::string> methods;
  std::vector<std::string> headers;
  std::vector<std::string> exposed;
  std::vector<std::string> max_age;  // one at most
};
using CorsRules = std::vector<CorsRule>;

Result<CorsRules> parse_cors(std::string_view xml);
Reply cors_document(const CorsRules& rules);

/// The fields of the answer, by the first rule that allows the request. None: no rule does.
std::vector<Field> cors_fields(const CorsRules& rules, const Head& head);

}  // namespace mendfs::gateway::s3
