// The few operations that every protocol of the gateway is made of, on files named by their paths, with the rights of
// one user. Loop thread only.
//
// No symbolic link is followed, so a path never leaves the folder that it begins in. Each wait for the filesystem's
// servers ends with Unavailable after kServerWaitMax.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "env/loop.h"
#include "env/random.h"
#include "env/task.h"
#include "env/within.h"
#include "gateway/files/condition.h"
#include "gateway/files/fetches.h"
#include "gateway/files/grant.h"
#include "gateway/files/kept_pieces.h"
#include "gateway/files/name_locks.h"
#include "gateway/files/rights.h"

namespace mendfs::gateway {

/// From the root of the filesystem, or a user's home; none is ".", ".." or has a "/".
using Path = std::vector<std::string>;
std::string to_string(const Path& path);

constexpr Duration kServerWaitMax = std::chrono::seconds(5);
/// A new name lies in at most so many folders below the home. The deepest key of S3 does.
constexpr std::size_t kNewDepthMax = 512;
/// Of what was read.
constexpr std::size_t kKeptMax = 256u << 20;

/// Returns whether a call has failed because its name or its inode no longer exists.
inline bool is_gone(ErrorCode code) { return code == ErrorCode::NotFound || code == ErrorCode::StaleHandle; }

struct Account;
class Accounts;

/// Open until destroyed, whatever happens to its name.
class OpenFile {
 public:
  OpenFile(client::Filesystem& filesystem, client::Opened opened, Validators its_validators)
      : filesystem_(&filesystem),
        handle_(opened.handle),
        attributes(std::move(opened.attributes)),
        validators(std::move(its_validators)),
        is_being_written(opened.is_written_elsewhere) {}
  OpenFile(OpenFile&& other) noexcept
      : filesystem_(std::exchange(other.filesystem_, nullptr)),
        handle_(other.handle_),
        attributes(std::move(other.attributes)),
        validators(std::move(other.validators)),
        is_being_written(other.is_being_written) {}
  OpenFile& operator=(OpenFile&&) = delete;
  ~OpenFile() {
    if (filesystem_ != nullptr) filesystem_->release(handle_);
  }
  client::HandleId handle() const { return handle_; }

 private:
  client::Filesystem* filesystem_;
  client::HandleId handle_;

 public:
  protocol::Attributes attributes;  // when it was opened
  Validators validators;            // then; while a mount writes the file, another one each time, newer than any date
  bool is_being_written;            // then, by a mount
};

class Tree {
 public:
  Tree(Loop& loop, Random& random, client::Filesystem& filesystem, User user)
      : loop_(loop),
        random_(random),
        filesystem_(filesystem),
        user_(std::move(user)),
        shared_(std::make_shared<Shared>(loop)) {}
  /// The same files with the rights of another user. All its paths begin in `home`, whatever the rights of the folders
  /// above that are. Cheap enough for each request.
  Tree(Tree& other, User user, Path home = {})
      : loop_(other.loop_),
        random_(other.random_),
        filesystem_(other.filesystem_),
        user_(std::move(user)),
        home_(std::move(home)),
        shared_(other.shared_) {}
  /// The same for an account, within its Grant. Each change fails with AccessDenied once the account is removed, or has
  /// other keys or rights.
  Tree(Tree& other, const Account& account);
  /// Says where accounts are looked up again, for all trees that are made from this one. `accounts` outlives them.
  void follow(Accounts& accounts) { shared_->accounts = &accounts; }
  /// Requires: follow() was called.
  Accounts& accounts() { return *shared_->accounts; }
  /// Returns whether an account is still as it was when it was found.
  Task<Result<bool>> is_current(const Account* account);
  /// Fails with AccessDenied if the tree's account is not, or is read-only. check() includes this for kMayWrite.
  Task<Result<void>> check_account();
  const std::shared_ptr<const Account>& account() const { return account_; }
  /// The same user and home, for tidying up after a request whose account may be gone.
  Tree without_account() { return {*this, user_, home_}; }
  /// The same home with all rights.
  Tree as_root() { return {*this, User(), home_}; }

  Task<Result<protocol::Attributes>> find(Path path);
  /// A page of a directory after `cookie`, as Filesystem::read_directory().
  Task<Result<protocol::ReadDirectoryReply>> list(Path path, std::uint64_t cookie, std::uint32_t count_max);
  Task<Result<protocol::Attributes>> make_directory(Path path, Condition condition = {});
  /// Makes all folders of the path that are missing. Each gets the extended attribute `mark`, unless that is empty.
  Task<Result<void>> make_directories(Path path, std::string mark = "");
  /// No trash keeps what is Final, nor an unfinished upload.
  enum class Removal { Undoable, Final };
  /// A file, or an empty directory.
  Task<Result<void>> remove(Path path, Condition condition, Removal removal = Removal::Undoable);
  enum class Replace { No, Yes };
  /// Whether something had the new name before. Exists if that is not to be replaced, NotDirectory if
  /// there is no folder for it.
  Task<Result<bool>> move(Path from, Path to, Replace replace, Condition condition);

  Task<Result<OpenFile>> open(Path path);
  /// Sums, the trash and versions, for this user. It fills in who asks, and about what.
  Task<Result<protocol::FolderReply>> ask(Path path, protocol::FolderRequest request);
  /// The files that have had the name, the newest first. An administrator also sees those of others.
  Task<Result<std::vector<protocol::TrashEntry>>> versions(Path path, bool is_admin);
  /// One of these, if the user may read it.
  Task<Result<OpenFile>> open_version(protocol::TrashEntry version);
  /// Fewer bytes than `size` only at the end of the file.
  Task<Result<Buffer>> read(const OpenFile* file, std::uint64_t offset, std::uint32_t size);

  struct Bytes {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
  };
  /// Whether this gateway reaches enough dataservers to store these bytes of a file. If not, they may still reach one
  /// another.
  bool is_writable(const Layout& layout, Bytes bytes) const;

  /// What a file is to be called, and what is there now.
  struct Place {
    protocol::Attributes directory;
    std::string name;
    std::optional<protocol::Attributes> now;
  };
  /// Where the user may make, take away or change the name.
  Task<Result<Place>> find_changeable(Path path);
  /// Where the user may put a file.
  Task<Result<Place>> place_for_file(Path path);
  /// One in which the user may do that.
  Task<Result<protocol::Attributes>> find_open_directory(Path path);
  /// Whether a change may be made that was asked for under this condition. If so, what the metaserver must still find
  /// under the name when it makes the change.
  Task<Result<std::optional<protocol::Expected>>> check_condition(Condition condition,
                                                                  std::optional<protocol::Attributes> now);
  /// AccessDenied unless the user has these rights (rights.h).
  Task<Result<void>> check(protocol::Attributes inode, unsigned wanted);
  /// The beginning of the path that is there.
  Task<Result<Path>> existing_part(Path path);
  /// Without a look at rights and names.
  Task<Result<protocol::Attributes>> make_directory_in(InodeNumber parent, std::string name);
  // These calls check nobody's rights either.
  Task<Result<void>> set_xattr(InodeNumber inode, std::string_view name, std::string value);
  Task<Result<protocol::Attributes>> set_mode(InodeNumber inode, std::uint32_t mode);
  Task<Result<protocol::FolderReply>> ask_about(InodeNumber folder, protocol::FolderOperation operation,
                                                std::string after = "");
  /// What was read of the file may be wrong.
  void forget(InodeNumber inode) { shared_->kept.forget(inode); }

  Loop& loop() { return loop_; }
  Random& random() { return random_; }
  client::Filesystem& filesystem() { return filesystem_; }
  const User& user() const { return user_; }
  const Path& home() const { return home_; }
  NameLocks& locks() { return shared_->locks; }
  template <class T>
  Task<Result<T>> in_time(Task<Result<T>> operation) {
    return within(loop_, kServerWaitMax, std::move(operation));
  }

 private:
  /// How far a path leads.
  struct Reached {
    std::size_t count = 0;  // of its names
    protocol::Attributes last;
  };
  const Grant& grant() const;
  Task<Result<Reached>> walk(const Path* path);

  struct Piece {
    InodeNumber inode;
    std::uint64_t life;  // as KeptPieces counts them
    std::uint64_t offset;
    std::uint32_t size;
    auto operator<=>(const Piece&) const = default;
  };
  /// By the trees of all users.
  struct Shared {
    explicit Shared(Loop& loop) : locks(loop), fetches(loop) {}
    NameLocks locks;
    KeptPieces kept{kKeptMax};
    Fetches<Piece> fetches;
    Accounts* accounts = nullptr;
  };
  Task<Result<OpenFile>> open_inode(InodeNumber inode);
  OpenFile take_opened(client::Opened opened);
  Task<Result<Place>> find_destination(Path path);
  Task<Result<void>> check_movable(const Place* from, const Place* to);

  Loop& loop_;
  Random& random_;
  client::Filesystem& filesystem_;
  const User user_;
  const Path home_;
  std::shared_ptr<Shared> shared_;
  std::shared_ptr<const Account> account_;  // may be null
};

}  // namespace mendfs::gateway
