// Which dataservers fail together: hosts, racks, and stores that a restart wipes
// (docs/decisions/0027-hosts-and-narrow-rings.md). A dataserver whose host is not known yet shares it with nobody, and
// does not add to the number of hosts. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "metaserver/cluster/ring_watch.h"

namespace mendfs::metaserver {

/// How close the copies of a range lie together. Less is better.
struct Crowding {
  bool is_all_volatile = false;
  std::uint32_t host_pairs = 0;  // pairs of copies on one host
  std::uint32_t rack_pairs = 0;  // in one rack; a host that names none is a rack of its own
  auto operator<=>(const Crowding&) const = default;
};

class Topology {
 public:
  explicit Topology(const RingState& ring);

  /// Counts the hosts of the dataservers that stay. The result is at least one.
  std::size_t host_count() const { return host_count_; }
  /// Both are numbers below twice the number of slots.
  std::uint32_t host(Slot slot) const { return places_[slot].host; }
  std::uint32_t rack(Slot slot) const { return places_[slot].rack; }

  std::size_t count_hosts(const std::vector<Slot>& slots) const;
  /// Returns on how many hosts a write must lie.
  std::size_t hosts_needed(std::uint32_t write_min) const;
  /// Returns whether writes lie on enough hosts with `holders` in place of the list's, or on no fewer than now.
  bool keeps_hosts(const HolderList& list, const std::vector<Slot>& holders) const;

  Crowding crowding(const std::vector<Slot>& slots) const;
  /// Returns the crowding of the best choice of `copy_count` dataservers among these, or among all that stay.
  Crowding least_crowding(std::uint32_t copy_count, const std::vector<Slot>& among) const;
  Crowding least_crowding(std::uint32_t copy_count) const { return least_crowding(copy_count, staying_); }

  /// Returns whether two copies share a host. An extra holder, as during a move, does not count.
  bool shares_host(const HolderList& list) const;

  /// How many hosts may fail at once, if copies lie as far apart as they can.
  struct Survival {
    std::size_t for_reading = 0;
    std::size_t for_writing = 0;
  };
  Survival hosts_survived(std::uint32_t copy_count, std::uint32_t write_min) const;

  /// Returns how many bytes of files these dataservers can take at best. `room` is indexed by slot.
  double writable(const Redundancy& setting, const std::vector<Slot>& among, const std::vector<double>& room) const;
  /// These work like writable(), with all copies on different hosts, or in different racks, as far as there are so
  /// many.
  double writable_by_hosts(std::uint32_t copy_count, const std::vector<Slot>& among,
                           const std::vector<double>& room) const;
  double writable_by_racks(std::uint32_t copy_count, const std::vector<Slot>& among,
                           const std::vector<double>& room) const;

 private:
  struct Place {
    std::uint32_t host = 0;
    std::uint32_t rack = 0;
    bool is_volatile = false;
  };
  std::vector<double> sum_by(std::uint32_t Place::* domain, const std::vector<Slot>& among,
                             const std::vector<double>& room) const;

  std::vector<Place> places_;
  std::vector<Slot> staying_;
  std::size_t host_count_ = 1;
};

}  // namespace mendfs::metaserver
