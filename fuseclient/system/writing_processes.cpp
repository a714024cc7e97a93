#include "fuseclient/system/writing_processes.h"

#include <algorithm>

namespace mendfs::fuse {
namespace {

/// A file that more threads write is taken as written by everybody.
constexpr std::size_t kThreadsMax = 64;

}  // namespace

void WritingProcesses::released(InodeNumber inode) {
  const auto file = files_.find(inode);
  if (file != files_.end() && --file->second.handle_count == 0) files_.erase(file);
}

void WritingProcesses::wrote(InodeNumber inode, pid_t thread) {
  const auto found = files_.find(inode);
  if (found == files_.end()) return;
  File& file = found->second;
  if (file.has_unknown || std::find(file.threads.begin(), file.threads.end(), thread) != file.threads.end()) return;
  if (thread == 0 || file.threads.size() == kThreadsMax)
    file.has_unknown = true;
  else
    file.threads.push_back(thread);
}

bool WritingProcesses::may_have_written(InodeNumber inode, pid_t thread) const {
  const auto found = files_.find(inode);
  if (found == files_.end() || found->second.has_unknown || thread == 0) return true;
  const std::vector<pid_t>& threads = found->second.threads;
  if (threads.empty()) return false;
  if (std::find(threads.begin(), threads.end(), thread) != threads.end()) return true;
  const std::optional<pid_t> process = process_of_(thread);
  return !process || std::any_of(threads.begin(), threads.end(), [&](pid_t writer) {
    const std::optional<pid_t> its_process = process_of_(writer);
    return !its_process || its_process == process;
  });
}

}  // namespace mendfs::fuse
