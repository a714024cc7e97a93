// What somebody may see of a thing that is changed while others look: the oracle of "a finished call is visible". Pure.
//
// One change at a time. Whoever begins to look after a change has returned must see it, or a later one. So must whoever
// begins after somebody has seen it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace mendfs::sim {

class RegisterModel {
 public:
  using Moment = std::uint64_t;  // in the order of the run

  explicit RegisterModel(std::uint64_t first = 0) { versions_.push_back({first, true, 0}); }

  std::uint64_t newest() const { return versions_.back().value.value_or(0); }
  bool is_changing() const { return !versions_.back().has_returned; }
  /// `value`: none if it is not known before the change is answered. Anything but zero may be seen until then.
  void begin(std::optional<std::uint64_t> value) { versions_.push_back({value, false, kNever}); }
  void returned(std::uint64_t value, Moment now) {
    versions_.back() = {value, true, std::min(versions_.back().visible, now)};
  }

  /// Somebody who began to look at `since` sees this now. Whether that may be.
  bool sees(std::uint64_t value, Moment since, Moment now) {
    for (auto version = versions_.rbegin(); version != versions_.rend(); ++version) {
      if (version->value ? *version->value == value : value != 0) {
        version->visible = std::min(version->visible, now);
        return true;
      }
      if (version->visible <= since) return false;
    }
    return false;
  }

 private:
  static constexpr Moment kNever = UINT64_MAX;
  struct Version {
    std::optional<std::uint64_t> value;
    bool has_returned = false;
    Moment visible = kNever;  // since then to everybody
  };
  std::vector<Version> versions_;
};

}  // namespace mendfs::sim
