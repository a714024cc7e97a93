// The field If of WebDAV (RFC 4918, 10.4): which locks and versions a request counts on. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs::gateway::dav {

struct IfTest {
  bool is_negated = false;
  bool is_tag = false;  // else the token of a lock
  std::string value;    // without its brackets; a tag has its quotes
  bool operator==(const IfTest&) const = default;
};

/// A list holds if all its tests do. The field holds if one of its lists does.
struct IfList {
  std::string resource;  // a URL or a path; empty: that of the request
  std::vector<IfTest> tests;
  bool operator==(const IfList&) const = default;
};

constexpr std::size_t kIfListCountMax = 256;
/// Returns from one to kIfListCountMax lists, or fails with Malformed.
Result<std::vector<IfList>> parse_if(std::string_view field);

}  // namespace mendfs::gateway::dav
