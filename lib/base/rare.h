// Marks a branch that only a rare order of events reaches. scripts/sim names the marks that no seed has reached.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <string_view>
#include <utility>

namespace mendfs {

/// All marks in the program form one list, whether they were reached or not.
struct RareBranch {
  explicit RareBranch(std::string_view what) noexcept : name(what), next(std::exchange(first, this)) {}

  static inline RareBranch* first = nullptr;
  const std::string_view name;
  RareBranch* const next;
  std::atomic<bool> is_reached = false;
};

/// A string literal as the argument of a template.
template <std::size_t size>
struct BranchName {
  // NOLINTNEXTLINE(google-explicit-constructor,modernize-avoid-c-arrays): a literal must convert by itself
  constexpr BranchName(const char (&literal)[size]) { std::copy_n(literal, size, text.begin()); }
  std::array<char, size> text{};
};

template <BranchName name>
inline RareBranch rare_branch_named{name.text.data()};

/// Write it as rare_branch<"trash: an entry expires">(). Marks with one name count as one.
template <BranchName name>
void rare_branch() {
  rare_branch_named<name>.is_reached.store(true, std::memory_order_relaxed);
}

}  // namespace mendfs
