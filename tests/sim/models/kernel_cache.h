// What a kernel does above a mount: it keeps names and attributes for as long as it was told, answers from them by
// itself, and locks a directory while somebody changes it. To forget a name it needs that lock.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/filesystem.h"
#include "env/mutex.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

class KernelCache {
 public:
  using Place = std::pair<InodeNumber, std::string>;  // a name in a directory
  struct Kept {
    std::uint64_t value = 0;  // of a name the inode, of an inode its mode
    Time until{};
  };

  explicit KernelCache(Loop& loop) : loop_(loop) {}
  KernelCache(const KernelCache&) = delete;
  KernelCache& operator=(const KernelCache&) = delete;

  client::Hooks hooks() {
    client::Hooks hooks;
    hooks.forget_attributes = [this](InodeNumber inode, std::function<void()> when_done) {
      modes_.erase(inode);
      loop_.post(std::move(when_done));
    };
    hooks.forget_name = [this](InodeNumber parent, const std::string& name, Time, std::function<void()> when_done) {
      scope_.spawn(forget(this, {parent, name}, std::move(when_done)));
    };
    return hooks;
  }

  Mutex& lock_of(InodeNumber directory) {
    return *locks_.try_emplace(directory, std::make_unique<Mutex>(loop_)).first->second;
  }

  /// An answer of the mount.
  void take_in(client::Filesystem& filesystem, const Place& place, const protocol::Attributes& answer) {
    names_[place] = {answer.inode, loop_.now() + filesystem.may_keep_name(place.first, place.second, answer.inode)};
    take_in(filesystem, answer);
  }
  void take_in(client::Filesystem& filesystem, const protocol::Attributes& answer) {
    modes_[answer.inode] = {answer.mode, loop_.now() + filesystem.may_keep(answer)};
  }
  void remove(const Place& place) { names_.erase(place); }
  /// Attributes that come with the answer to a change are never kept.
  void drop(client::Filesystem& filesystem, InodeNumber inode) {
    modes_.erase(inode);
    filesystem.must_not_keep(inode);
  }
  /// The name takes its time with it.
  void move(const Place& from, const Place& to) {
    const auto moved = names_.extract(from);
    names_.erase(to);
    if (!moved.empty()) names_[to] = moved.mapped();
  }

  const std::map<Place, Kept>& names() const { return names_; }
  const std::map<InodeNumber, Kept>& modes() const { return modes_; }
  template <class Key>
  std::optional<std::uint64_t> find(const std::map<Key, Kept>& all, const Key& key) const {
    const auto kept = all.find(key);
    if (kept == all.end() || kept->second.until <= loop_.now()) return std::nullopt;
    return kept->second.value;
  }

 private:
  static Task<void> forget(KernelCache* self, Place place, std::function<void()> when_done) {
    const Mutex::Lock lock = co_await self->lock_of(place.first).lock();
    self->names_.erase(place);
    when_done();
  }

  Loop& loop_;
  std::map<InodeNumber, std::unique_ptr<Mutex>> locks_;
  std::map<Place, Kept> names_;
  std::map<InodeNumber, Kept> modes_;
  Scope scope_;
};

}  // namespace mendfs::sim
