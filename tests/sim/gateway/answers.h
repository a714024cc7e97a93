// What must be true of all that a gateway answers over HTTP, whatever it was sent.
#pragma once

#include <string>
#include <string_view>

namespace mendfs::sim {

/// What is wrong with the answers of one connection; empty: nothing. Each is whole and has a date. JSON is valid, and
/// errors are JSON. Nothing follows an answer that ends the connection. 500 is only for what the manual names.
std::string flaw_in_answers(std::string_view sent, std::string_view heard);

}  // namespace mendfs::sim
