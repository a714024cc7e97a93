// `mend clone`: a second file with the same bytes, at once. It asks the mount, so the caller's own rights count.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <system_error>

#include "env/posix/system/file_descriptor.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "protocol/meta/clone_ioctl.h"

namespace mendfs::mend {
namespace {

struct CloneOptions {
  std::string source;
  std::string target;
  bool as_json = false;
};

Outcome refuse_clone(const std::string& path, const std::string& why) {
  return {kExitNotWell, "", fmt::format("{}: {}", path, why)};
}

std::string last_error() { return std::error_code(errno, std::generic_category()).message(); }

Outcome make_clone(const CloneOptions& options) {
  // Without O_NONBLOCK, a FIFO would wait for a writer.
  const FileDescriptor source(::open(options.source.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat from{};
  if (!source.valid() || ::fstat(source.get(), &from) != 0) return refuse_clone(options.source, last_error());
  if (!S_ISREG(from.st_mode)) return refuse_clone(options.source, "only files are cloned");
  protocol::CloneIoctl call;
  const Result<std::optional<std::string>> mount = metaservers_of_mount(options.source);
  if (!mount.ok() || !*mount || ::ioctl(source.get(), protocol::kOfferIoctl, &call) != 0)
    return refuse_clone(options.source, "this is not in a mount of mendfs");

  const std::filesystem::path folder = std::filesystem::path(options.target).parent_path();
  struct stat into{};
  if (::stat(folder.empty() ? "." : folder.c_str(), &into) != 0) return refuse_clone(options.target, last_error());
  if (into.st_dev != from.st_dev) return refuse_clone(options.target, "both files must be named in the same mount");
  const FileDescriptor target(
      ::open(options.target.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, from.st_mode & ACCESSPERMS));
  if (!target.valid()) return refuse_clone(options.target, errno == EEXIST ? "the name is taken" : last_error());
  const std::string refusal =
      ::ioctl(target.get(), protocol::kCloneIoctl, &call) == 0 ? call.refusal.data() : last_error();
  if (!refusal.empty()) {
    ::unlink(options.target.c_str());
    return {kExitNotWell, "", fmt::format("{} is not cloned: {}", options.source, refusal)};
  }
  // The kernel takes the file for empty until it asks again.
  struct statx made{};
  if (::statx(target.get(), "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_SIZE | STATX_INO, &made) != 0)
    return refuse_clone(options.target, last_error());
  const std::uint64_t size = made.stx_size;
  if (!options.as_json)
    return {kExitDone, fmt::format("{}: a clone of {}, {} bytes\n", options.target, options.source, size), ""};
  const nlohmann::ordered_json json{{"source", options.source},
                                    {"target", options.target},
                                    {"inode", std::to_string(made.stx_ino)},
                                    {"size", std::to_string(size)}};
  return {kExitDone, print(json), ""};
}

}  // namespace

void add_clone(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<CloneOptions>();
  CLI::App& app = *group.add_subcommand(
      "clone",
      "Copy a file instantly, sharing its blocks. The clone takes no space until one of the two files is written.");
  app.add_option("source", options->source, "A file in a mount that nobody has open for writing")->required();
  app.add_option("target", options->target, "The new file, in the same mount")->required();
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] { choice.run_alone = [options] { return make_clone(*options); }; });
}

}  // namespace mendfs::mend
