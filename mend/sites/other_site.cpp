#include "mend/sites/other_site.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <csignal>
#include <iterator>
#include <sstream>
#include <utility>

#include "base/text.h"
#include "mirror/base/paths.h"

namespace mendfs::mend {

Result<SitePath> parse_site_path(const std::string& text) {
  const std::size_t colon = text.find(':', text.find('[') < text.find('/') ? text.find(']') : 0);
  if (colon >= text.find('/') || colon == std::string::npos) return SitePath{"", text};
  SitePath found{text.substr(0, colon), text.substr(colon + 1)};
  std::erase_if(found.host, [](char letter) { return letter == '[' || letter == ']'; });
  // ssh hands the name to a shell if its settings have a ProxyCommand.
  const auto is_plain = [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           std::string_view("@.:_-%").find(letter) != std::string_view::npos;
  };
  if (found.host.empty() || found.host.front() == '-' || !std::ranges::all_of(found.host, is_plain))
    return Error{ErrorCode::InvalidArgument, "'" + as_one_line(found.host) + "' is no name of a host"};
  if (!found.path.starts_with('/'))
    return Error{ErrorCode::InvalidArgument,
                 "the path at the other site is from the root of its filesystem, as in " + found.host + ":/lab"};
  return found;
}

bool is_same_site_path(std::string_view one, std::string_view other) {
  const auto parts = [](std::string_view text) {
    const std::size_t slash = std::min(text.find('/'), text.size());
    std::vector<std::string> names = mirror::names_in(text.substr(slash));
    std::erase_if(names, [](const std::string& name) { return name.empty() || name == "."; });
    return std::pair(text.substr(0, slash), std::move(names));
  };
  return parts(one) == parts(other);
}

std::vector<std::string> other_end_command(const std::string& ssh, const std::string& host) {
  std::istringstream words(ssh);
  std::vector<std::string> command{std::istream_iterator<std::string>(words), std::istream_iterator<std::string>()};
  // The first value of an option counts, so the user's come first.
  // ssh sends alive messages only after the handshake, and a timer starts no run while the last one hangs.
  command.insert(command.end(), {"-T", "-o", "ConnectTimeout=30", "-o", "ServerAliveInterval=20"});
  command.insert(command.end(), {"--", host, "mend", kOtherEndCommand});
  return command;
}

Result<void> OtherSite::start(std::vector<std::string> command) {
  std::array<int, 2> down{-1, -1};
  std::array<int, 2> up{-1, -1};
  const bool is_made = ::pipe2(down.data(), O_CLOEXEC) == 0 && ::pipe2(up.data(), O_CLOEXEC) == 0;
  const int pipe_error = errno;
  const FileDescriptor its_input(down[0]);
  const FileDescriptor its_output(up[1]);
  to_ = FileDescriptor(down[1]);
  from_ = FileDescriptor(up[0]);
  if (!is_made) return error_from_errno(pipe_error, "cannot make a pipe");
  std::vector<char*> words;
  words.reserve(command.size() + 1);
  for (std::string& word : command) words.push_back(word.data());
  words.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, its_input.get(), STDIN_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, its_output.get(), STDOUT_FILENO);
  const int error = ::posix_spawnp(&child_, words[0], &actions, nullptr, words.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error == 0) return {};
  child_ = 0;
  return error_from_errno(error, "cannot run " + command[0]);
}

void OtherSite::wait() {
  to_ = FileDescriptor();
  from_ = FileDescriptor();
  if (child_ != 0) ::waitpid(std::exchange(child_, 0), nullptr, 0);
}

OtherSite::~OtherSite() {
  if (child_ != 0) ::kill(child_, SIGTERM);
  wait();
}

}  // namespace mendfs::mend
