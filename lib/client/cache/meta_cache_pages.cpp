// What the cache learns from listings, and which of them it answers.
#include <algorithm>
#include <utility>

#include "client/cache/meta_cache.h"

namespace mendfs::client {
namespace {

/// Look-ups in a directory after which the rest of it is fetched as well; more in large ones, so that a directory that
/// others keep changing is not read again and again for a few names.
constexpr std::size_t kAskedMin = 4;
constexpr std::size_t kAskedShare = 8;

}  // namespace

void MetaCache::learn_page(InodeNumber inode, std::uint64_t cookie, const protocol::ReadDirectoryReply& page,
                           std::uint64_t as_of) {
  // A change of the directory that the page does not know of may have been a name that it lacks.
  if (cookie == 0 && is_fresh(key_of(inode), as_of)) directory(inode).listed_up_to = 0;
  if (is_fresh(key_of(inode), as_of)) listings_.add(inode, cookie, page);
  if (Node* listed = find_node(inode); listed != nullptr && listed->directory != nullptr)
    listed->directory->is_used = true;
  for (const protocol::Dentry& entry : page.entries) {
    learn(entry.attributes, as_of);
    learn_name(inode, entry.name, entry.attributes.inode, as_of);
  }
  Node* read = find_node(inode);
  if (read == nullptr || read->directory == nullptr || read->directory->listed_up_to != cookie) return;
  Directory& names = *read->directory;
  names.listed_up_to.reset();
  if (!is_kept_true_ || as_of < floor_) return;
  if (page.end) {
    names.is_whole = true;
  } else if (!page.entries.empty()) {
    names.listed_up_to = page.entries.back().cookie;
  }
}

std::optional<protocol::ReadDirectoryReply> MetaCache::find_page(InodeNumber inode, std::uint64_t cookie,
                                                                 std::uint32_t count_max, ListForm form) {
  look_at_time();
  std::optional<protocol::ReadDirectoryReply> page = listings_.page(inode, cookie, count_max);
  // Who lists names often looks at the files next. So attributes that are missing are fetched, if they can stay.
  if (!page || (form == ListForm::Names && are_too_many(listings_.count(inode)))) return page;
  for (protocol::Dentry& entry : page->entries) {
    std::optional<protocol::Attributes> known = attributes(entry.attributes.inode);
    if (!known || known->link_count == 0 || find(inode, entry.name) != known->inode) return std::nullopt;
    entry.attributes = std::move(*known);
  }
  return page;
}

bool MetaCache::is_worth_reading(InodeNumber inode) {
  if (!is_kept_true_) return false;
  Directory& names = directory(inode);
  if (++names.asked < std::max(kAskedMin, names.names.size() / kAskedShare)) return false;
  names.asked = 0;
  // Whoever lists it wants more than names.
  if (are_too_many(listings_.count(inode))) listings_.drop(inode);
  return !names.is_whole;
}

}  // namespace mendfs::client
