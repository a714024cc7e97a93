// A cache that hears the feed from log entry 100 on, and what it tells its front end.
#pragma once

#include <sys/stat.h>

#include <set>
#include <string>

#include "client/cache/meta_cache.h"

namespace mendfs::client {

using namespace std::chrono_literals;

inline constexpr InodeNumber kDirectory = 7;
inline constexpr InodeNumber kFile = 8;
inline constexpr Time kNow = 5s;
inline constexpr Time kTrustedUntil = 10h;

inline protocol::Attributes attributes_of(InodeNumber inode, std::uint64_t change) {
  protocol::Attributes attributes;
  attributes.inode = inode;
  attributes.mode = S_IFREG | 0644;
  attributes.change = change;
  return attributes;
}

inline protocol::Dentry dentry(const std::string& name, InodeNumber inode, std::uint64_t cookie) {
  return {name, cookie, attributes_of(inode, 1)};
}

inline protocol::ChangesRequest::Answer changes(std::uint64_t newest, InodeNumber inode = 0) {
  protocol::ChangesRequest::Answer answer;
  answer.newest = newest;
  answer.up_to = newest + 1000;  // what has happened to others since does not matter
  if (inode != 0) answer.inodes = {inode};
  return answer;
}

struct CacheFixture {
  explicit CacheFixture(MetaCache::Limits limits = {})
      : cache(MetaCache::Hooks{
                  [this] { return now; },
                  [this](InodeNumber inode, MetaCache::Span) { attributes_forgotten.insert(inode); },
                  [this](InodeNumber, const std::string& name, MetaCache::Span) { names_forgotten.insert(name); },
                  [this](InodeNumber parent, MetaCache::Span) { names_outlasted.insert(parent); }},
              limits) {
    cache.begin(100, kTrustedUntil);
  }
  void list_whole(std::uint64_t as_of) {
    protocol::ReadDirectoryReply page;
    page.entries = {dentry("a", 21, 30), dentry("b", 22, 40)};
    page.end = true;
    cache.learn_page(kDirectory, 0, page, as_of);
  }
  Time now = kNow;
  std::multiset<InodeNumber> attributes_forgotten;
  std::set<InodeNumber> names_outlasted;  // by the directory that they are in
  std::set<std::string> names_forgotten;
  MetaCache cache;
};

}  // namespace mendfs::client
