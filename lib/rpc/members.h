// Reading the structs that servers answer to people's methods. Lenient, since a server may be of another version: a
// member that is missing, or of another type, reads as zero, empty or false. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rpc/value.h"

namespace mendfs::rpc {

/// Also integers that travel as decimal strings.
std::uint64_t number(const Struct& members, const std::string& name);
double real(const Struct& members, const std::string& name);
/// Control characters read as '?', so that a name cannot fake a line.
std::string text(const Struct& members, const std::string& name);
bool flag(const Struct& members, const std::string& name, bool missing = false);
const Array& list(const Struct& members, const std::string& name);
/// The structs in a list.
std::vector<Struct> structs(const Struct& members, const std::string& name);

}  // namespace mendfs::rpc
