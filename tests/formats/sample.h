// A value of any struct that lists its fields, with something in each of them. What a field gets depends on its name
// alone, so a new field changes no other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "protocol/common/fields.h"

namespace mendfs {

class Sampler {
 public:
  explicit Sampler(std::string path = "") : path_(std::move(path)) {}

  template <class T>
  void operator()(const char* name, T& value) {
    Sampler(path_ + "." + name).fill(value);
  }
  template <class T>
  void since(Level /*level*/, const char* name, T& value) {
    (*this)(name, value);
  }
  template <class T>
  void tail(const char* name, T& value) {
    (*this)(name, value);
  }

  template <class T>
  void fill(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      value = number() % 2 == 0;
    } else if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(1);
    } else if constexpr (std::is_integral_v<T>) {
      value = static_cast<T>(number());
    } else {
      value.fields(*this);
    }
  }
  void fill(std::string& value) { value = std::to_string(number() % 1000); }
  void fill(Digest& value) { value.fill(static_cast<std::byte>(number())); }
  template <class T>
  void fill(std::vector<T>& values) {
    values.resize(2);
    (*this)("0", values[0]);
    (*this)("1", values[1]);
  }
  template <class T>
  void fill(std::optional<T>& value) {
    fill(value.emplace());
  }

 private:
  /// FNV-1a, as std::hash may change.
  std::uint64_t number() const {
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char c : path_) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
    return hash >> 8;
  }

  std::string path_;
};

template <class T>
T sample() {
  T value{};
  Sampler().fill(value);
  return value;
}

}  // namespace mendfs
