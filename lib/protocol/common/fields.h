// One listing of a struct's fields serves every encoding of it.
//
//   struct Point { std::uint32_t x, y; std::string name;
//                  template <class V> void fields(V& v) { v("x", x); v("y", y); v("name", name); } };
//   std::string packed = pack(point);   Result<Point> point = unpack<Point>(packed);
//
// Packed: little-endian fixed-width integers, bool as one byte, strings and vectors with a 32-bit count before them,
// std::optional with a byte before it, Digest as its 32 bytes; no names, no padding. The log, the block protocol and
// the hot XML-RPC methods use it (docs/internals/protocol.md, "Packed values"). Unpacking trusts nothing: a count that
// cannot fit in what is left, a value outside an enum with a max, or bytes left over are Malformed. Loop thread only.
//
// A new field says since which level it exists: v.since(17, "label", label). That works anywhere in a struct, also in
// nested ones and lists. A packed value begins with a mark that names the level of its newest field. Without a mark it
// is of level 16. Unpacking reads the fields of that level, and leaves the newer ones at their defaults.
// Packing leaves out what is above the filesystem's level (base/release.h). The number must be above the level of all
// stores that are to open: raise kLevel first, unless no release has it yet.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/error.h"
#include "block/types.h"
#include "protocol/common/level.h"

namespace mendfs {

/// No release has a level above kLevel, but tests make programs that do. There each struct ends with this byte. So they
/// show that any message and any record can get a field.
constexpr std::uint8_t kTrialField = 0x7e;

class Packer {
 public:
  /// Fields that are newer than `level` are left out.
  explicit Packer(Level level = level_in_use()) : level_(level) {}
  Level level() const { return level_; }
  template <class T>
  void operator()(const char* /*name*/, const T& value) {
    put(value);
  }
  template <class T>
  void since(Level level, const char* /*name*/, const T& value) {
    if (level > level_) return;
    newest_ = std::max(newest_, level);
    put(value);
  }
  /// Not for new fields. Level 16 left these out at the very end of a value, if they had their defaults.
  template <class T>
  void tail(const char* /*name*/, const T& value) {
    if (tail_end_ != out_.size()) tail_begin_ = out_.size();
    put(value);
    tail_end_ = out_.size();
    if (!(value == T{})) tail_begin_ = tail_end_;
  }
  /// Makes the value name the packer's level, even if none of its fields is that new.
  void name_level() { newest_ = level_; }
  std::string take() {
    if (tail_end_ == out_.size()) out_.resize(tail_begin_);
    if (newest_ > kFirstLevel) out_.insert(0, level_mark(newest_));
    return std::move(out_);
  }

  template <class T>
  void put(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      out_.push_back(value ? 1 : 0);
    } else if constexpr (std::is_enum_v<T>) {
      put(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_integral_v<T>) {
      static_assert(std::endian::native == std::endian::little);
      out_.append(reinterpret_cast<const char*>(&value), sizeof value);
    } else {
      // fields() is written once, for reading and writing; packing only reads.
      const_cast<T&>(value).fields(*this);
      since(kLevel + 1, "trial", kTrialField);
    }
  }
  void put(const std::string& value) {
    put(static_cast<std::uint32_t>(value.size()));
    out_.append(value);
  }
  void put(const Digest& value) { out_.append(reinterpret_cast<const char*>(value.data()), value.size()); }
  template <class T>
  void put(const std::vector<T>& values) {
    put(static_cast<std::uint32_t>(values.size()));
    if constexpr (std::is_same_v<T, Digest>) {
      out_.append(reinterpret_cast<const char*>(values.data()), values.size() * sizeof(Digest));
    } else {
      for (const T& value : values) put(value);
    }
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }

 private:
  std::string out_;
  Level level_;
  Level newest_ = kFirstLevel;  // of the fields in out_
  std::size_t tail_begin_ = 0;  // from here to tail_end_, out_ has tail fields with their defaults
  std::size_t tail_end_ = 0;
};

class Unpacker {
 public:
  explicit Unpacker(std::string_view in) : in_(in), level_(take_level_mark(in_)), ok_(level_ <= newest_level()) {}
  template <class T>
  void operator()(const char* /*name*/, T& value) {
    get(value);
  }
  template <class T>
  void since(Level level, const char* /*name*/, T& value) {
    if (level <= level_) get(value);
  }
  template <class T>
  void tail(const char* /*name*/, T& value) {
    if (ok_ && !in_.empty()) get(value);
  }
  /// What the value's mark says. Above newest_level(), nothing can be read.
  Level level() const { return level_; }
  /// Everything fitted and nothing is left.
  bool finished() const { return ok_ && in_.empty(); }
  bool ok() const { return ok_; }
  std::string_view rest() const { return in_; }

  template <class T>
  void get(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      std::uint8_t byte = 0;
      get(byte);
      if (byte > 1) ok_ = false;
      value = byte != 0;
    } else if constexpr (std::is_enum_v<T>) {
      std::underlying_type_t<T> number{};
      get(number);
      value = static_cast<T>(number);
      // An enum that travels declares its greatest value as kMax.
      if constexpr (requires { T::kMax; }) {
        if (number > static_cast<std::underlying_type_t<T>>(T::kMax)) ok_ = false;
      }
    } else if constexpr (std::is_integral_v<T>) {
      if (!take(&value, sizeof value)) value = 0;
    } else {
      value.fields(*this);
      std::uint8_t trial = kTrialField;
      since(kLevel + 1, "trial", trial);
      if (trial != kTrialField) ok_ = false;
    }
  }
  void get(std::string& value) {
    std::uint32_t size = 0;
    get(size);
    if (!ok_ || size > in_.size()) {
      ok_ = false;
      return;
    }
    value.assign(in_.substr(0, size));
    in_.remove_prefix(size);
  }
  void get(Digest& value) { (void)take(value.data(), value.size()); }
  template <class T>
  void get(std::vector<T>& values) {
    std::uint32_t count = 0;
    get(count);
    values.clear();
    if constexpr (std::is_same_v<T, Digest>) {
      if (!ok_ || count > in_.size() / sizeof(Digest)) {
        ok_ = false;
        return;
      }
      values.resize(count);
      (void)take(values.data(), count * sizeof(Digest));
    } else {
      // Grows as elements arrive, never from the count: a lie takes no memory.
      for (std::uint32_t i = 0; i < count && ok_; ++i) {
        if (in_.empty()) {
          ok_ = false;
          return;
        }
        T value{};
        get(value);
        if (ok_) values.push_back(std::move(value));
      }
    }
  }
  template <class T>
  void get(std::optional<T>& value) {
    bool present = false;
    get(present);
    value.reset();
    if (ok_ && present) {
      value.emplace();
      get(*value);
    }
  }

 private:
  bool take(void* target, std::size_t size) {
    if (!ok_ || size > in_.size()) {
      ok_ = false;
      return false;
    }
    if (size > 0) std::memcpy(target, in_.data(), size);
    in_.remove_prefix(size);
    return true;
  }
  std::string_view in_;
  Level level_;
  bool ok_;
};

/// Not for new fields. The only field of level 17 in a value: while it has its default, the value keeps its bytes of
/// level 16.
template <class V, class T>
void since_17_if_set(V& v, const char* name, T& value) {
  if constexpr (std::is_same_v<V, Packer>) {
    if (v.level() <= 17 && value == T{}) return;
  }
  v.since(17, name, value);
}

template <class T>
std::string pack(const T& value, Level level = level_in_use()) {
  Packer packer(level);
  packer.put(value);
  return packer.take();
}

/// Refused: a newer version has packed it.
template <class T>
Result<T> unpack(std::string_view bytes) {
  T value{};
  Unpacker unpacker(bytes);
  unpacker.get(value);
  if (!unpacker.finished()) return unreadable(unpacker.level());
  return value;
}

}  // namespace mendfs
