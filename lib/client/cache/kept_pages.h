// Which files' pages in the kernel an open may leave there, for mounts that keep data over opens. Pure; one thread.
//
// They are as the file is now if no other mount has it open for writing, and its change number is what it was when the
// kernel last dropped them: it rises when a writer is done. What this mount writes by itself makes them forgotten.
//
// Of which bytes the kernel may have pages, this also knows: KeptChecks has their copies compared.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "block/types.h"
#include "client/base/stretches.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class KeptPages {
 public:
  /// An open, still to be answered, has found this. Whether the pages may stay; else this open drops them.
  bool open(std::uint64_t handle, const protocol::OpenRequest::Answer& found) {
    if (found.is_written_elsewhere) return false;
    if (files_.size() >= kCountMax) files_.clear();
    const auto [entry, is_new] = files_.try_emplace(found.attributes.inode);
    Pages& pages = entry->second;
    if (!is_new && pages.are_dropped && pages.change == found.attributes.change) return true;
    pages = {found.attributes.change, handle, false, {}};
    return false;
  }
  /// The kernel reads through the handle: so it has the answer to that open, which an interrupt may have kept from it,
  /// and has dropped what was there before.
  void record_read(std::uint64_t handle, InodeNumber inode, std::uint64_t offset, std::uint64_t size) {
    const auto entry = files_.find(inode);
    if (entry == files_.end()) return;
    if (entry->second.dropped_by == handle) entry->second.are_dropped = true;
    entry->second.fetched.add({offset, offset + size});
  }
  /// What this mount has fetched of the file since its pages were last dropped.
  Stretches fetched(InodeNumber inode) const {
    const auto entry = files_.find(inode);
    return entry == files_.end() ? Stretches() : entry->second.fetched;
  }
  /// Whether the next open may find them there.
  bool has(InodeNumber inode) const {
    const auto entry = files_.find(inode);
    return entry != files_.end() && entry->second.are_dropped;
  }
  void forget(InodeNumber inode) { files_.erase(inode); }
  void forget_all() { files_.clear(); }

 private:
  /// Some 30 MiB of memory. Beyond it all begins anew, and each file is read once more.
  static constexpr std::size_t kCountMax = 1u << 18;

  struct Pages {
    std::uint64_t change = 0;
    std::uint64_t dropped_by = 0;
    bool are_dropped = false;
    Stretches fetched;
  };
  std::unordered_map<InodeNumber, Pages> files_;
};

}  // namespace mendfs::client
