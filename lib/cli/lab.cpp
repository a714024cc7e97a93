#include "cli/lab.h"

#include <algorithm>
#include <filesystem>

#include "cli/host_disks.h"
#include "cli/known_metaservers.h"

namespace mendfs::cli {
namespace {

/// Whether the server reads its settings from /etc/mendfs, on a host that `mend init` or `mend join` has set up.
bool is_installed_server(const CLI::App& app) {
  namespace fs = std::filesystem;
  std::error_code error;
  const auto is_packaged = [&error](const std::string& file) {
    return fs::equivalent(fs::absolute(file, error).parent_path(), fs::path(kDisksFile).parent_path(), error);
  };
  return std::ranges::any_of(app.get_config_ptr()->results(), is_packaged) &&
         (fs::exists(kDisksFile, error) || fs::exists(kMetaserversFile, error));
}

}  // namespace

void add_lab(CLI::App& app, const std::string& calls, bool& target) {
  const std::string help = "Allow fault injection: " + calls + " (off on a cluster from mend init, otherwise on)";
  app.add_flag("--lab", target, help);
}

void apply_lab_default(const CLI::App& app, bool& target) {
  if (app.count("--lab") == 0) target = !is_installed_server(app);
}

}  // namespace mendfs::cli
