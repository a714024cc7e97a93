// Puts a whole file in place, or none. The bytes go into a file with a name of its own, which then takes the place in
// one step: whoever reads sees the old file or the new one, to its end. Loop thread only.
//
//   Uploads uploads(tree, threads, mark);
//   Result<Stored> stored = co_await uploads.store(path, source, condition);
//
// Or in two steps, where more has to be known before the file may take its place:
//
//   Result<Draft> draft = co_await uploads.receive(place, source);
//   Result<Stored> stored = co_await uploads.put(std::move(*draft), path, condition);
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "env/mutex.h"
#include "env/task.h"
#include "env/threads.h"
#include "gateway/files/tree.h"
#include "gateway/http/byte_source.h"

namespace mendfs::gateway {

/// Of a file that is being written.
bool is_draft_name(std::string_view name);
/// A part of that name says which gateway writes it, as the metaserver knows it.
std::string mark_in(std::string_view draft_name);
std::string draft_mark(const std::string& client_name);

/// Gives the file `to` the owner, group, mode and ACL of `from`, whose place it is about to take. As after a write, it
/// does not run with the owner's privileges. Requires: the tree's user may write to `from`.
Task<Result<void>> copy_rights(Tree& tree, protocol::Attributes from, InodeNumber to);

struct Stored {
  protocol::Attributes attributes;
  bool is_new = false;
  std::uint32_t version = 1;  // with Versions::Counted
};
/// Whether the file is to say how many uploads there were under its name.
enum class Versions { Ignored, Counted };
/// What the folders on a file's path are, if they have to be made (implied_folders.h). With None, they must exist.
enum class Folders { Plain, Implied, None };

class Uploads;

/// A file, or a folder, that has no place yet. It goes when this does, unless it has been put in one.
class Draft {
 public:
  Draft(Draft&& other) noexcept
      : uploads_(std::exchange(other.uploads_, nullptr)),
        file_(std::move(other.file_)),
        is_in_place_(other.is_in_place_) {}
  Draft& operator=(Draft&&) = delete;
  ~Draft();
  InodeNumber inode() const { return file_.inode; }

 private:
  friend class Uploads;
  struct File {
    std::optional<client::HandleId> handle;  // none: it is a folder
    InodeNumber inode;
    InodeNumber directory;
    std::string name;
    /// Of the file that it was begun to replace. Until it gets its rights, only its own user can read it.
    std::optional<std::uint32_t> mode = std::nullopt;
    /// Set for Folders::Implied. The draft may be the last thing in `folder` of this tree.
    std::shared_ptr<Tree> tree = nullptr;
    Path folder = {};
  };
  Draft(Uploads& uploads, File file) : uploads_(&uploads), file_(std::move(file)) {}

  Uploads* uploads_;
  File file_;
  bool is_in_place_ = false;
};

class Uploads {
 public:
  /// `mark`: of this gateway.
  Uploads(Tree& tree, Threads& threads, std::string mark)
      : first_(*this), tree_(tree), threads_(threads), mark_(std::move(mark)), doubtful_(tree.loop()) {}
  /// For the user of another tree. Cheap enough for each request. `other` outlives it.
  Uploads(Uploads& other, Tree& tree)
      : first_(other.first_), tree_(tree), threads_(other.threads_), mark_(other.mark_), doubtful_(tree.loop()) {}

  /// All that the source has becomes the file at `path`. If that is there already, its owner, group, mode, ACL and
  /// other attributes stay. Folders that are missing are made. Ending the task, or any error, leaves everything as it
  /// was.
  Task<Result<Stored>> store(Path path, ByteSource& source, Condition condition);
  /// The first half: the bytes are on all copies afterwards. The draft gets these as new files of the place's directory
  /// do. `place.now`: what it will replace, if that is known.
  Task<Result<Draft>> receive(Tree::Place place, ByteSource& source);
  /// The same for a file that is to be at `path`. What cannot be put there is refused before its bytes come.
  Task<Result<Draft>> receive_for(Path path, ByteSource& source, Condition condition, Folders folders = Folders::Plain);
  /// Where that draft would begin. Fails if the user cannot put a file at `path`.
  Task<Result<Tree::Place>> place_for_draft(Path path);
  /// Its bytes and attributes survive a power cut afterwards, and its content_change is final. Call it at most once.
  Task<Result<void>> sync(const Draft* draft);
  /// The second half. The metaserver decides the condition, so of two that race for it, one wins.
  Task<Result<Stored>> put(Draft draft, Path path, Condition condition, Versions versions = Versions::Ignored);

  /// From now on no quota refuses the bytes of these uploads. It is for an Overdraft (overdraft.h). Requires: the
  /// Uploads are those of one request.
  void ignore_quotas() { write_flags_.ignores_quotas = true; }

  /// How the files of a folder are kept.
  struct Keeping {
    std::uint32_t copies = 0;
    std::uint32_t write_min = 0;
  };
  /// Nobody sees the folder before that is set. With too few dataservers, the folder inherits its parent's settings.
  Task<Result<protocol::Attributes>> make_folder(Path path, Keeping keeping);
  /// Those that were broken off are taken away, in the background.
  bool is_tidy() const { return background_.empty(); }

 private:
  friend class Draft;

  std::string draft_name();
  Task<Result<client::Opened>> begin(const Tree::Place* place, std::string name);
  Draft draft_of(const client::Opened& opened, const Tree::Place& place, std::string name);
  Task<Result<void>> receive_into(const client::Opened* file, const Tree::Place* place, Path folder,
                                  ByteSource* source);
  Task<Result<std::uint32_t>> write_alone(client::HandleId handle, client::PreparedWrite bytes);
  Task<Result<void>> fill(const client::Opened* file, const Path* folder, ByteSource* source);
  Task<Result<std::uint32_t>> write_piece(const client::Opened* file, std::uint64_t offset, Buffer bytes);
  Task<Result<void>> check_room(const Tree::Place* place, std::uint64_t size);
  Task<client::PreparedWrite> prepare(std::uint64_t offset, Buffer bytes, std::uint32_t block_size);
  Task<Result<void>> check_space();
  Task<Result<void>> copy_attributes(protocol::Attributes from, InodeNumber to);
  Task<Result<std::uint32_t>> count_version(InodeNumber old, InodeNumber now);
  Task<Result<void>> make_folders(const Draft* draft, Path path);
  Task<Result<Stored>> replace(Draft* draft, Path path, Condition condition, Versions versions);
  Task<Result<void>> put_in_place(Draft* draft, const Tree::Place* place, bool is_new,
                                  std::optional<protocol::Expected> expected);
  Task<void> discard(Draft::File file);

  Uploads& first_;  // its doubtful_ and background_ serve all users
  Tree& tree_;
  Threads& threads_;
  const std::string mark_;
  Mutex doubtful_;
  client::WriteFlags write_flags_;
  Scope background_;
};

}  // namespace mendfs::gateway
