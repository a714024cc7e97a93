// What an account may do in its home, before modes and ACLs count. Each Tree of an account obeys it, and so every route
// does (docs/decisions/0041-grants-and-shares.md). Paths begin at the home. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "block/types.h"

namespace mendfs::gateway {

/// Whether requests with this method of HTTP change nothing.
bool only_reads(std::string_view method);

struct Grant {
  using Names = std::span<const std::string>;

  bool is_read_only = false;
  std::vector<std::vector<std::string>> within;  // the paths that are granted, with all below them; empty: the home
  /// A visitor reads a share. It gets no trash, versions, snapshots or unfinished uploads. And it gets nothing unless
  /// the folder at `anchor_depth`, counted from the root of the filesystem, is still `anchor`.
  bool is_visitor = false;
  std::size_t anchor_depth = 0;
  InodeNumber anchor = 0;
  bool operator==(const Grant&) const = default;

  bool covers(Names path) const;
  /// Also true of the folders on the way to what is covered.
  bool shows(Names path) const;
  bool shows_all() const { return within.empty() && !is_visitor; }

  // These fail with AccessDenied.
  Result<void> check_covers(Names path) const;
  Result<void> check_changes() const;
  /// Fails with NotFound if another folder has taken the place of the anchor.
  Result<void> check_anchor(std::size_t depth, InodeNumber inode) const;
};

}  // namespace mendfs::gateway
