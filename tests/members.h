// Reads an answer by the names of its keys, as a script does. A key that is missing reads as zero, empty or false.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rpc/answer.h"

namespace mendfs::rpc {

template <class T>
T member_as(const Struct& members, const char* key) {
  T member{};
  detail::KeyReader{members}(key, member);
  return member;
}

inline std::uint64_t number(const Struct& members, const char* key) { return member_as<std::uint64_t>(members, key); }
inline std::string text(const Struct& members, const char* key) { return member_as<std::string>(members, key); }
inline bool flag(const Struct& members, const char* key) { return member_as<bool>(members, key); }
inline Array list(const Struct& members, const char* key) { return member_as<Array>(members, key); }
inline std::vector<Struct> structs(const Struct& members, const char* key) {
  return member_as<std::vector<Struct>>(members, key);
}

}  // namespace mendfs::rpc
