// Answers as the clients of the gateway expect them: JSON, and errors as {"error": sentence}. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "base/error.h"
#include "gateway/http/message.h"

namespace mendfs::gateway {

/// Each new member of an object is compared with all others: what grows with the filesystem is a PagedText instead.
using Json = nlohmann::ordered_json;

/// Of what another program has sent: null, and "", where it is missing or something else.
Json member_of(const Json& object, const char* name);
std::string text_in(const Json& object, const char* name);

/// For a text of some KiB. "Discarded" unless is_json().
Json parse_json(const std::string& text);
/// On one line. Names are bytes, and JSON is UTF-8: what is not gets U+FFFD.
std::string write_json(const Json& content);

Reply json_reply(const Json& content, unsigned status = 200);
Reply text_reply(std::string text, unsigned status = 200);
/// With the status of HTTP that fits the error's code.
Reply error_reply(const Error& error);
Reply error_reply(unsigned status, const std::string& sentence);

}  // namespace mendfs::gateway
