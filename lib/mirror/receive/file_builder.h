// Makes one name of the folder what an Entry and its pieces say. It builds on the base snapshot, and never on what the
// name has now. So it may be done twice, and lays no piece over bytes that somebody else wrote. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "mirror/base/folder.h"
#include "mirror/receive/edits.h"
#include "mirror/receive/guard.h"

namespace mendfs::mirror {

enum class Purpose {
  Receive,
  /// The present is saved in a snapshot. So whatever is in the way goes, into the trash.
  Replace,
  /// The same, and a file is cloned even if it is kept in another way than its folder says.
  RollBack,
};

/// Where a file is built. An inode that is 0 does not exist.
struct Site {
  InodeNumber directory = 0;
  bool is_empty = false;  // the directory was made a moment ago, so the name is free
  InodeNumber base_directory = 0;
  InodeNumber base_top = 0;
  bool is_base_lacking = false;  // the file that the entry names as its base is not the sender's
  /// This directory has a name for each Entry::link that is done.
  InodeNumber links = 0;
  Purpose purpose = Purpose::Receive;
};

/// Frees a name of the site's directory.
Task<Result<void>> make_way(Folder& folder, Purpose purpose, Replaced replaced);

class FileBuilder {
 public:
  /// Why the name keeps its older version.
  enum class Lack { None, Unreadable, NoBase };

  FileBuilder(Folder& folder, Site site, Entry entry) : folder_(folder), site_(site), entry_(std::move(entry)) {}
  FileBuilder(const FileBuilder&) = delete;
  FileBuilder& operator=(const FileBuilder&) = delete;
  ~FileBuilder() { close(); }

  // Call these in their order.
  Task<Result<void>> begin();
  /// Takes Data, Hole or Unreadable.
  Task<Result<void>> add(Record piece);
  Task<Result<void>> finish();

  const Entry& entry() const { return entry_; }
  /// The file into which pieces go, or 0.
  InodeNumber written_inode() const { return handle_ && lack_ == Lack::None ? inode_ : 0; }
  // These are known after finish().
  Lack lack() const { return lack_; }
  /// What the base directory has under this name.
  const MaybeFile& before() const { return before_; }
  const std::optional<FileState>& after() const { return after_; }
  /// So many bytes of the base could not be cloned.
  std::uint64_t copied_size() const { return copied_size_; }
  /// It is kept in another way than its folder says.
  bool has_other_setting() const { return has_other_setting_; }

 private:
  client::Filesystem& files() const { return folder_.files(); }
  Task<Result<void>> go_on();
  /// Puts a file with the first `keep` bytes of `from` under the name.
  Task<Result<void>> put(FileState state, MaybeFile from, bool is_same, std::uint64_t keep);
  /// Returns whether the inode that `from` was could be given this name.
  Task<Result<bool>> link_original(SeenFile from, FileState state);
  Task<Result<void>> make(FileState state);
  /// Returns false if the bytes have to be copied.
  Task<Result<bool>> clone(client::HandleId source);
  Task<Result<void>> fill_from(SeenFile from, std::uint64_t keep);
  Task<Result<void>> put_older_version();
  Task<Result<void>> end_writing();
  Task<Result<void>> complete();
  Task<Result<void>> resize(std::uint64_t size);
  Task<Result<void>> clear_name();
  void close();

  Folder& folder_;
  const Site site_;
  const Entry entry_;
  MaybeFile live_;     // what has the name, unless that is inode_
  MaybeFile guarded_;  // inode_ with its last bytes, if others may write it before its mtime is set
  MaybeFile before_;
  MaybeFile base_;
  Lack lack_ = Lack::None;
  bool is_linked_ = false;  // to a file that is complete
  InodeNumber inode_ = 0;
  FileState present_;  // of inode_
  std::optional<FileState> after_;
  std::optional<client::HandleId> handle_;
  std::uint64_t copied_size_ = 0;
  bool has_other_setting_ = false;
};

}  // namespace mendfs::mirror
