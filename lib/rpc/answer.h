// Turns a struct with fields() into the value that a method answers to people, and back. Pure.
//
//     template <class V>
//     void fields(V& v) {
//       v("address", address);
//       v("error", error);        // a std::optional: the key is absent while it is empty
//       v.flat(move);             // the keys of another struct, beside ours
//       v.decimal("term", term);  // a number that travels as a string even while it is small
//     }
//
// A member is a bool, a number, a string, Bytes, a Value, a struct with fields(), or a vector or a map by name of
// these. Keys travel by name, so their order is free, and a new one needs no level. Scripts rely on each key's name and
// type.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/error.h"
#include "rpc/value.h"

namespace mendfs::rpc {

template <class T>
Value to_value(const T& from);

namespace detail {

// Each of these returns false, and leaves `into` alone, if the value is of another type.
bool read_value(const Value& value, bool& into);
bool read_value(const Value& value, std::uint64_t& into);
bool read_value(const Value& value, std::int64_t& into);
bool read_value(const Value& value, double& into);
bool read_value(const Value& value, std::string& into);
bool read_value(const Value& value, Bytes& into);
bool read_value(const Value& value, Value& into);
template <class T>
bool read_value(const Value& value, T& into);

Error senseless_answer();

class KeyWriter {
 public:
  template <class T>
  void operator()(const char* key, const T& member) {
    put(key, to_value(member));
  }
  template <class T>
  void operator()(const char* key, const std::optional<T>& member) {
    if (member) put(key, to_value(*member));
  }
  template <class T>
  void since(int /*level*/, const char* key, const T& member) {
    (*this)(key, member);
  }
  template <class T>
  void flat(const T& part) {
    const_cast<T&>(part).fields(*this);  // fields() also serves for reading, so it is not const
  }
  template <class T>
  void flat(const std::optional<T>& part) {
    if (part) flat(*part);
  }
  void decimal(const char* key, std::optional<std::uint64_t> number) {
    if (number) put(key, std::to_string(*number));
  }
  Value take() { return {std::move(members_)}; }

 private:
  void put(const char* key, Value value);

  Struct members_;
};

class KeyReader {
 public:
  explicit KeyReader(const Struct& members) : members_(members) {}

  template <class T>
  void operator()(const char* key, T& member) {
    if (const Value* value = find(key)) read_value(*value, member);
  }
  template <class T>
  void operator()(const char* key, std::optional<T>& member) {
    const Value* value = find(key);
    if (value != nullptr && !read_value(*value, member.emplace())) member.reset();
  }
  template <class T>
  void since(int /*level*/, const char* key, T& member) {
    (*this)(key, member);
  }
  template <class T>
  void flat(T& part) {
    part.fields(*this);
  }
  /// The part is there if one of its keys is.
  template <class T>
  void flat(std::optional<T>& part) {
    const std::size_t found_before = found_;
    flat(part.emplace());
    if (found_ == found_before) part.reset();
  }
  template <class T>
  void decimal(const char* key, T& number) {
    (*this)(key, number);
  }

 private:
  const Value* find(const char* key);

  const Struct& members_;
  std::size_t found_ = 0;
};

template <class T>
concept HasKeys = requires(T& answer, KeyWriter& writer) { answer.fields(writer); };
template <class T>
concept IsMapByName = std::same_as<typename T::key_type, std::string> && requires { typename T::mapped_type; };

template <class T>
bool read_value(const Value& value, T& into) {
  if constexpr (std::integral<T>) {
    std::int64_t wide = 0;
    if (!read_value(value, wide) || !std::in_range<T>(wide)) return false;
    into = static_cast<T>(wide);
  } else if constexpr (HasKeys<T>) {
    const auto* members = value.get<Struct>();
    if (members == nullptr) return false;
    KeyReader(*members).flat(into);
  } else if constexpr (IsMapByName<T>) {
    const auto* members = value.get<Struct>();
    if (members == nullptr) return false;
    for (const auto& [name, member] : *members)
      if (!read_value(member, into[name])) into.erase(name);
  } else {
    const auto* elements = value.get<Array>();
    if (elements == nullptr) return false;
    for (const Value& element : *elements)
      if (!read_value(element, into.emplace_back())) into.pop_back();
  }
  return true;
}

}  // namespace detail

template <class T>
Value to_value(const T& from) {
  if constexpr (std::is_convertible_v<const T&, Value>) {
    return from;
  } else if constexpr (detail::HasKeys<T>) {
    detail::KeyWriter writer;
    writer.flat(from);
    return writer.take();
  } else if constexpr (detail::IsMapByName<T>) {
    Struct members;
    for (const auto& [name, member] : from) members.emplace(name, to_value(member));
    return {std::move(members)};
  } else {
    Array elements;
    elements.reserve(from.size());
    for (const auto& element : from) elements.push_back(to_value(element));
    return {std::move(elements)};
  }
}

/// A server may be of another version. So unknown keys are ignored, and a member keeps its default if its key is
/// missing or has another type. Unavailable if the whole value has another type.
template <class T>
Result<T> from_value(const Value& value) {
  T read{};
  if (!detail::read_value(value, read)) return detail::senseless_answer();
  return read;
}

/// The same for the result of a call, whose error it passes on.
template <class T>
Result<T> from_answer(const Result<Value>& answer) {
  if (!answer.ok()) return answer.error();
  return from_value<T>(*answer);
}

/// Replaces the control characters in all texts by '?', so that a name cannot fake a line on a terminal.
Value printable(Value value);

/// Works as from_answer() does, and makes the texts printable().
template <class T>
Result<T> printable_answer(const Result<Value>& answer) {
  if (!answer.ok()) return answer.error();
  return from_value<T>(printable(*answer));
}

}  // namespace mendfs::rpc
