// Reading the structs that servers answer to people's methods, and printing them as JSON. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "base/error.h"
#include "rpc/answer.h"
#include "rpc/json.h"
#include "rpc/members.h"
#include "rpc/value.h"

namespace mendfs::mend {

using rpc::flag;
using rpc::list;
using rpc::number;
using rpc::real;
using rpc::structs;
using rpc::text;
using rpc::to_json;

/// The struct that a method answers. Anything else is an error, and never an empty one.
Result<rpc::Struct> members_of(const Result<rpc::Value>& answer);
/// A struct in a struct; an empty one if there is none.
const rpc::Struct& part_of(const rpc::Struct& members, const std::string& name);

/// "1 change", "3 changes".
std::string count_of(std::uint64_t count, const std::string& one, const std::string& several);
/// In lines, with one at the end. Bytes that are not UTF-8 are shown as U+FFFD.
std::string print(const nlohmann::ordered_json& json);
/// The same in one line.
std::string print_line(const nlohmann::ordered_json& json);

}  // namespace mendfs::mend
