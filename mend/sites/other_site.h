// The other end of a mirror: `mend` on another host, by ssh. No path passes through a shell. The command is always the
// same, and learns the path from the stream.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs::mend {

constexpr const char* kOtherEndCommand = "mirror-end";

struct SitePath {
  std::string host;  // as ssh takes it; empty: this site
  std::string path;
};
/// Reads "/lab", "site2:/lab", "backup@site2:/lab" or "[fd00::2]:/lab". A colon behind a slash is part of the path.
Result<SitePath> parse_site_path(const std::string& text);
/// Whether both texts name one folder, as "site1:/lab" and "site1://lab/./" do.
bool is_same_site_path(std::string_view one, std::string_view other);
/// `ssh` is a program with options, which spaces separate.
std::vector<std::string> other_end_command(const std::string& ssh, const std::string& host);

class OtherSite {
 public:
  OtherSite() = default;
  OtherSite(const OtherSite&) = delete;
  OtherSite& operator=(const OtherSite&) = delete;
  /// Ends ssh, if it still runs.
  ~OtherSite();

  /// It shares this program's standard error.
  Result<void> start(std::vector<std::string> command);
  int from() const { return from_.get(); }
  int to() const { return to_.get(); }
  /// Closes both pipes, and waits until it has ended.
  void wait();

 private:
  pid_t child_ = 0;
  FileDescriptor from_;
  FileDescriptor to_;
};

}  // namespace mendfs::mend
