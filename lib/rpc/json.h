// Turns an answer into JSON. For a struct, call to_json(to_value(answer)). Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "rpc/value.h"

namespace mendfs::rpc {

/// XML-RPC carries integers beyond 32 bits as decimal strings. This says what they are in JSON.
enum class LargeIntegers {
  /// A string stays a string, and a number stays a number.
  AsGiven,
  /// They are strings, as if the value had come from a server.
  AsText,
  /// They are numbers, and so is any other string that looks like one.
  AsNumbers,
};

nlohmann::ordered_json to_json(const Value& value, LargeIntegers large = LargeIntegers::AsGiven);

}  // namespace mendfs::rpc
