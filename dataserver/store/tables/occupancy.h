// Remembers where in a class there are runs at all, in four bytes for each stretch of them. A read through many layers
// finds nothing in most, and asking the key-value store for that would cost more than the read. It is a cache: a page
// of units is read from the index when it is first asked for, and dropped when a run is added to it. Pure; one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "dataserver/store/format/stored_run.h"

namespace mendfs::store {

class Occupancy {
 public:
  static constexpr Unit kPageUnits = Unit{1} << 15;

  /// The runs of one page, in their order.
  class Page {
   public:
    explicit Page(Unit number) : begin_(number * kPageUnits) {}
    /// What lies outside the page is left out.
    void add(Unit begin, Unit end);
    bool has_any(Unit begin, Unit end) const;

   private:
    friend class Occupancy;
    Unit begin_;
    std::vector<std::pair<std::uint16_t, std::uint16_t>> stretches_;  // begin and end within the page
  };

  explicit Occupancy(std::size_t size_max) : size_max_(size_max) {}

  /// Returns nullptr if the page is not cached.
  const Page* find(const ClassKey& key, Unit number) const;
  /// Returns whether there is room for another page. A full cache keeps its pages for long, because reading a page
  /// costs far more than one lookup in the index.
  bool make_room();
  const Page& keep(const ClassKey& key, Page page);
  /// Drops the pages of these units. Call it when a run is added there.
  void drop(const ClassKey& key, Unit begin, Unit end);

 private:
  struct Key {
    ClassKey of;
    Unit number = 0;
    bool operator==(const Key&) const = default;
  };
  struct Hash {
    std::size_t operator()(const Key& key) const {
      return ((key.of.inode ^ std::uint64_t{key.of.residue} << 48) * 0x9e3779b97f4a7c15ULL >> 7) + key.number;
    }
  };
  static std::size_t size_of(const Page& page);
  void clear();

  std::size_t size_max_;
  std::size_t size_ = 0;
  std::size_t refused_ = 0;  // pages, for want of room
  std::unordered_map<Key, Page, Hash> pages_;
};

}  // namespace mendfs::store
