// One open directory, read from front to back. The kernel asks for a few kilobytes at a time; the metaserver is asked
// for a whole page of names, which is kept here until it is used up. Loop thread only.
#pragma once

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>

#include <cstdint>
#include <string>
#include <unordered_map>

#include "client/filesystem.h"
#include "env/task.h"

namespace mendfs::fuse {

using client::ListForm;

class DirectoryStream {
 public:
  explicit DirectoryStream(InodeNumber inode) : inode_(inode) {}

  /// The entries after `offset` (0: from the start, 1: after ".", 2: after "..", then cookies), packed for the kernel
  /// into at most `size` bytes; empty at the end. The stream outlives the task.
  Task<Result<std::string>> list(client::Filesystem* filesystem, fuse_req_t request, std::uint64_t offset,
                                 std::size_t size, ListForm form);

 private:
  Task<Result<void>> load(client::Filesystem* filesystem, std::uint64_t after, ListForm form);
  /// The place in page_ behind the entry with this cookie, or of the first one if the page begins after it.
  std::optional<std::size_t> position_after(std::uint64_t cookie) const;

  InodeNumber inode_;
  bool loaded_ = false;
  ListForm page_form_ = ListForm::Names;
  std::uint32_t page_size_ = 0;   // names to ask for next
  std::uint64_t page_after_ = 0;  // the cookie that page_ begins after
  protocol::ReadDirectoryReply page_;
};

/// The kernel names the directory and the offset with each request, so the handles of earlier workers work too.
class OpenDirectories {
 public:
  /// No earlier worker has opened a directory each nanosecond.
  explicit OpenDirectories(Time now) : next_handle_(static_cast<std::uint64_t>(now.count())) {}

  std::uint64_t new_handle() { return next_handle_++; }
  DirectoryStream& stream(std::uint64_t handle, InodeNumber inode) {
    return streams_.try_emplace(handle, inode).first->second;
  }
  void release(std::uint64_t handle) { streams_.erase(handle); }

 private:
  std::uint64_t next_handle_;
  std::unordered_map<std::uint64_t, DirectoryStream> streams_;
};

}  // namespace mendfs::fuse
