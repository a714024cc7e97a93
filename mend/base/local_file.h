// Large files of this machine, piece by piece. Each call waits for the disk.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs::mend {

/// Gives all of a file or pipe to `take`, until that fails.
Result<void> read_local_file(const std::string& path, const std::function<Result<void>(std::string_view)>& take);

/// What was written survives a power cut. A pipe or a tape has nothing to sync.
Result<void> sync_descriptor(int descriptor, const std::string& what);
/// It is fine if there is none.
Result<void> remove_local_file(const std::string& path);

/// A file that only its owner can read, and that gets its name when it is whole. Until then an older one stays.
class SecretDraft {
 public:
  SecretDraft() = default;
  SecretDraft(const SecretDraft&) = delete;
  SecretDraft& operator=(const SecretDraft&) = delete;
  ~SecretDraft();

  /// A symbolic link stays, and its target is replaced. Fails with Refused if something other than a file has this
  /// name.
  Result<void> begin(const std::string& path);
  Result<void> write(std::string_view bytes);
  /// Afterwards it survives a power cut.
  Result<void> publish();

 private:
  Error failure() const;

  std::string path_;
  std::string folder_;
  std::string name_;  // of the draft; empty: it has none, so not even a kill leaves it behind
  FileDescriptor file_;
};

}  // namespace mendfs::mend
