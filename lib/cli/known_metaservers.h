// The metaservers that a host has heard of since `mend init` or `mend join`. So any one of their names is enough to
// find the filesystem, also while that host is off or after it has left: names are added, and never taken out.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "env/network.h"

namespace mendfs::cli {

constexpr const char* kMetaserversFile = "/etc/mendfs/metaservers";

struct KnownMetaservers {
  std::string filesystem;  // its ID; empty: it is not made yet
  std::vector<Address> addresses;

  /// A line may have several addresses, separated by commas or spaces. Lines with anything else but the ID are skipped.
  static KnownMetaservers parse(std::string_view text);
  /// Nothing is known if the file cannot be read. What note_metaservers() has kept is known too.
  static KnownMetaservers read(const std::string& file = kMetaserversFile);
  std::string text() const;

  void add(const std::vector<Address>& more);
  bool has_one_of(const std::vector<Address>& named) const;
  /// Returns `named`. If one of them is known, all other known addresses follow.
  std::vector<Address> around(const std::vector<Address>& named) const;
};

/// Adds a group's members to the file, if it has one of them and this process may write it.
void remember_metaservers(const std::vector<Address>& members, const std::string& file = kMetaserversFile);
/// The same for a service, which may not write that file. It does nothing unless the host belongs to `filesystem`.
void note_metaservers(const std::string& filesystem, const std::vector<Address>& members);

}  // namespace mendfs::cli
