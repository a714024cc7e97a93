// Printing what servers answer, as JSON or for a terminal. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "rpc/answer.h"
#include "rpc/json.h"
#include "rpc/value.h"

namespace mendfs::mend {

using rpc::to_json;

/// "1 change", "3 changes".
std::string count_of(std::uint64_t count, const std::string& one, const std::string& several);
/// In lines, with one at the end. Bytes that are not UTF-8 are shown as U+FFFD.
std::string print(const nlohmann::ordered_json& json);
/// The same in one line.
std::string print_line(const nlohmann::ordered_json& json);

/// An answer for --json. As in XML-RPC, integers beyond 32 bits are strings.
template <class T>
nlohmann::ordered_json json_of_answer(const T& answer) {
  return rpc::to_json(rpc::to_value(answer), rpc::LargeIntegers::AsText);
}

/// A copy whose texts are rpc::printable().
template <class T>
T for_terminal(const T& answer) {
  return *rpc::printable_answer<T>(rpc::to_value(answer));
}

}  // namespace mendfs::mend
