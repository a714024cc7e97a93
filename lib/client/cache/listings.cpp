#include "client/cache/listings.h"

#include <sys/stat.h>

#include <algorithm>

namespace mendfs::client {

void Listings::add(InodeNumber directory, std::uint64_t cookie, const protocol::ReadDirectoryReply& page) {
  auto found = listings_.find(directory);
  std::size_t bytes = 0;
  if (found == listings_.end()) {
    if (cookie != 0) return;
    found = listings_.try_emplace(directory).first;
    found->second.parent = page.parent;
    found->second.place = by_use_.insert(by_use_.begin(), directory);
    bytes = sizeof(Listing);
  }
  Listing& listing = found->second;
  if (cookie != (listing.entries.empty() ? 0 : listing.entries.back().cookie)) return;
  for (const protocol::Dentry& entry : page.entries) bytes += sizeof(Entry) + entry.name.size();
  // If a directory is too large for the cache, only its beginning is kept.
  if (listing.bytes > 0 && listing.bytes + bytes > bytes_max_) return;
  for (const protocol::Dentry& entry : page.entries)
    listing.entries.push_back({entry.name, entry.cookie, entry.attributes.inode, entry.attributes.mode & S_IFMT});
  listing.has_end = page.end;
  listing.bytes += bytes;
  bytes_ += bytes;
  by_use_.splice(by_use_.begin(), by_use_, listing.place);
  while (bytes_ > bytes_max_) drop(by_use_.back());
}

std::optional<protocol::ReadDirectoryReply> Listings::page(InodeNumber directory, std::uint64_t cookie,
                                                           std::uint32_t count_max) {
  const auto found = listings_.find(directory);
  if (found == listings_.end()) return std::nullopt;
  const Listing& listing = found->second;
  auto next = std::ranges::upper_bound(listing.entries, cookie, {}, &Entry::cookie);
  if (next == listing.entries.end() && !listing.has_end) return std::nullopt;
  by_use_.splice(by_use_.begin(), by_use_, listing.place);
  protocol::ReadDirectoryReply page;
  page.parent = listing.parent;
  page.entries.reserve(std::min<std::size_t>(count_max, listing.entries.end() - next));
  for (; next != listing.entries.end(); ++next) {
    // A page must not end between names that share a cookie, because nobody could go on from there.
    if (!page.entries.empty() && page.entries.size() >= count_max && page.entries.back().cookie != next->cookie) break;
    protocol::Dentry& entry = page.entries.emplace_back();
    entry.name = next->name;
    entry.cookie = next->cookie;
    entry.attributes.inode = next->inode;
    entry.attributes.mode = next->type;
  }
  page.end = listing.has_end && next == listing.entries.end();
  return page;
}

std::size_t Listings::count(InodeNumber directory) const {
  const auto found = listings_.find(directory);
  return found == listings_.end() ? 0 : found->second.entries.size();
}

void Listings::drop(InodeNumber directory) {
  const auto found = listings_.find(directory);
  if (found == listings_.end()) return;
  bytes_ -= found->second.bytes;
  by_use_.erase(found->second.place);
  listings_.erase(found);
}

void Listings::clear() {
  listings_.clear();
  by_use_.clear();
  bytes_ = 0;
}

}  // namespace mendfs::client
