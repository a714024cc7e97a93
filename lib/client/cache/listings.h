// The names of directories in the order in which the metaserver has listed them, so that they can be listed again
// without a question. Each begins with the first name, and may lack its end.
//
// A name takes an eighth of the memory that it takes with its attributes in MetaCache, which keeps these true.
// Pure; loop thread only. Bounded: what was not listed for longest goes first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "block/types.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class Listings {
 public:
  explicit Listings(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Adds a page that began after `cookie`. It is kept only if it continues the known listing.
  void add(InodeNumber directory, std::uint64_t cookie, const protocol::ReadDirectoryReply& page);
  /// Returns the names after `cookie`, or nothing if the next one is not known. Their attributes have only inode and
  /// type.
  std::optional<protocol::ReadDirectoryReply> page(InodeNumber directory, std::uint64_t cookie,
                                                   std::uint32_t count_max);
  /// Returns how many names are known.
  std::size_t count(InodeNumber directory) const;

  void drop(InodeNumber directory);
  void clear();

 private:
  struct Entry {
    std::string name;
    std::uint64_t cookie = 0;
    InodeNumber inode = 0;
    std::uint32_t type = 0;
  };
  struct Listing {
    std::vector<Entry> entries;  // by cookie
    InodeNumber parent = 0;
    bool has_end = false;
    std::size_t bytes = 0;
    std::list<InodeNumber>::iterator place;
  };

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::unordered_map<InodeNumber, Listing> listings_;
  std::list<InodeNumber> by_use_;  // latest first
};

}  // namespace mendfs::client
