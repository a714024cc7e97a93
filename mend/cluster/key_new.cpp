// `mend key new`: a key for all hosts of a filesystem.
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>

#include "env/posix/sockets/key_lines.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

/// Who may read the file, if it exists on this machine.
constexpr const char* kGroup = "mendfs";

/// A new file may be for everybody to read. One that has a key already keeps the readers that somebody chose.
Result<void> close_to_others(int file) {
  struct stat status {};
  if (::fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) return {};
  if (status.st_size > 0 && (status.st_mode & S_IRWXO) == 0) return {};
  const group* readers = ::getgrnam(kGroup);
  const bool is_theirs = readers != nullptr && ::fchown(file, static_cast<uid_t>(-1), readers->gr_gid) == 0;
  if (::fchmod(file, is_theirs ? 0640 : 0600) == 0) return {};
  return error_from_errno(errno, "others may be able to read the key");
}

Result<void> write_new_key(std::FILE* file) {
  MENDFS_TRY(const SharedSecret secret, random_secret(kKeySize));
  MENDFS_TRY_VOID(close_to_others(::fileno(file)));
  const std::string line = to_hex_digits(secret.bytes);
  if (std::fprintf(file, "%s\n", line.c_str()) < 0 || std::fflush(file) != 0)
    return error_from_errno(errno, "the key cannot be written");
  return {};
}

Result<void> make_key_file(const std::filesystem::path& path) {
  std::error_code ignored;  // the file cannot be made then, and that says why
  ::umask(022);
  std::filesystem::create_directories(path.parent_path(), ignored);
  ::umask(077);
  std::FILE* const file = std::fopen(path.c_str(), "wx");
  if (file == nullptr && errno == EEXIST)
    return Error{ErrorCode::Exists, path.string() + " is there already, and stays as it is: other hosts may have it"};
  if (file == nullptr) return error_from_errno(errno, "cannot make " + path.string());
  Result<void> written = write_new_key(file);
  if (std::fclose(file) != 0 && written.ok()) written = error_from_errno(errno, "the key cannot be written");
  if (written.ok()) written = sync_whole(path.string());
  if (!written.ok()) std::filesystem::remove(path, ignored);
  return written;
}

}  // namespace

void add_key_new(CLI::App& group, Choice& choice) {
  auto path = std::make_shared<std::string>();
  CLI::App& app = *group.add_subcommand(
      "new", "Create a cluster key for servers started by hand. In an installed cluster, mend init does that.");
  app.add_option("file", *path,
                 "The file to create, with its folder. It is never overwritten. Without FILE, the key is printed");
  app.callback([path, &choice] {
    choice.run_alone = [path] {
      const Result<void> made = path->empty() ? write_new_key(stdout) : make_key_file(*path);
      return made.ok() ? Outcome{} : complain(made.error());
    };
  });
}

}  // namespace mendfs::mend
