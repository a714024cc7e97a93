#include "rpc/members.h"

#include <algorithm>

#include "rpc/arguments.h"

namespace mendfs::rpc {
namespace {

const Value* member_in(const Struct& members, const std::string& name) {
  const auto found = members.find(name);
  return found == members.end() ? nullptr : &found->second;
}

}  // namespace

std::uint64_t number(const Struct& members, const std::string& name) {
  const Value* value = member_in(members, name);
  if (value == nullptr) return 0;
  const Result<std::uint64_t> read = as_integer({*value}, 0, name.c_str());
  return read.ok() ? *read : 0;
}

double real(const Struct& members, const std::string& name) {
  const Value* value = member_in(members, name);
  const double* read = value == nullptr ? nullptr : value->get<double>();
  return read == nullptr ? static_cast<double>(number(members, name)) : *read;
}

std::string text(const Struct& members, const std::string& name) {
  const Value* value = member_in(members, name);
  if (value == nullptr) return "";
  Result<std::string> read = as_text({*value}, 0, name.c_str());
  if (!read.ok()) return "";
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  std::replace_if(read->begin(), read->end(), is_control, '?');
  return *read;
}

bool flag(const Struct& members, const std::string& name, bool missing) {
  const Value* value = member_in(members, name);
  const bool* read = value == nullptr ? nullptr : value->get<bool>();
  return read == nullptr ? missing : *read;
}

const Array& list(const Struct& members, const std::string& name) {
  static const Array kNone;
  const Value* value = member_in(members, name);
  const Array* read = value == nullptr ? nullptr : value->get<Array>();
  return read == nullptr ? kNone : *read;
}

std::vector<Struct> structs(const Struct& members, const std::string& name) {
  std::vector<Struct> found;
  for (const Value& value : list(members, name))
    if (const Struct* entry = value.get<Struct>()) found.push_back(*entry);
  return found;
}

}  // namespace mendfs::rpc
