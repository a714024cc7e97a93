// The write locks of WebDAV (RFC 4918, 6 and 7), in the memory of this gateway. They are on paths, so a lock outlives a
// PUT, which makes another inode. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "env/future.h"

namespace mendfs::gateway {
struct Account;
}

namespace mendfs::gateway::dav {

/// Paths here begin at the root of the filesystem, since homes may overlap, and have a "/" behind each name.
struct Lock {
  std::string root;
  bool is_folder = false;
  bool is_deep = false;  // it is also on all below the root
  bool is_exclusive = false;
  std::string token;
  std::string account;  // for which alone the token works; empty: for callers without one
  std::string owner;    // XML of the client's choice
  Time end{0};
  std::shared_ptr<const Account> holder = nullptr;  // `account`, as it was when the lock was taken

  bool covers(std::string_view path) const { return is_deep ? path.starts_with(root) : path == root; }
};

/// These are the lock tokens that a request presents, and its account.
struct Tokens {
  std::string account;
  std::set<std::string> tokens;
  /// Each pair is another account, and a folder that it cannot enter. Its locks do not reach in there.
  std::set<std::pair<std::string, std::string>> closed = {};

  bool is_beyond(const Lock& lock, std::string_view path) const;
  bool open(const Lock& lock) const { return lock.account == account && tokens.contains(lock.token); }
};

/// Pointers to locks are valid until the next co_await, or the next change of the table.
class Locks {
 public:
  static constexpr std::size_t kCountMax = 10'000;
  static constexpr std::size_t kCountOfAccountMax = 1000;

  explicit Locks(Loop& loop) : loop_(loop), change_ended_(loop) {}

  /// Returns the locks that cover the path, the nearest first.
  std::vector<const Lock*> on(std::string_view path) const;
  enum class Reach { Itself, WithAllBelow };
  std::vector<const Lock*> within(std::string_view path, Reach reach) const;
  /// Returns a lock that forbids a change of the path with these tokens, or nullptr.
  const Lock* in_the_way(std::string_view path, Reach reach, const Tokens& shown) const;
  /// Returns a lock that conflicts with `wanted`, or nullptr.
  const Lock* rival_of(const Lock& wanted, const Tokens& shown = {}) const;

  /// Fails with NoSpace if there are too many locks. Requires: the lock has no rival.
  Result<void> add(Lock lock);
  void renew(const Lock& lock, Time end);
  void remove(const Lock& lock);
  enum class Root { Stays, Too };
  void remove_below(std::string_view path, Root root);

  /// While this object lives, a change of the path has passed the locks and is not done yet.
  class Change {
   public:
    Change(Locks& locks, std::string path);
    Change(const Change&) = delete;
    ~Change();

   private:
    Locks& locks_;
    const std::uint64_t number_;
  };
  /// Waits for the changes that have begun at, above or below the path. The owner of a new lock must see what they
  /// write.
  Task<void> until_changed(std::string path);

 private:
  using Table = std::multimap<std::string, Lock, std::less<>>;
  Table::iterator place_of(const Lock& lock);

  Loop& loop_;
  Table by_root_;  // some may have ended
  std::map<std::uint64_t, std::string> changes_;
  std::uint64_t change_count_ = 0;
  Signal change_ended_;
};

}  // namespace mendfs::gateway::dav
