// Asks about a path and all below it (protocol/meta/folder.h). A path in a mount is asked about through that mount,
// with the rights of the user, who needs no key. A path from the root goes to the metaserver, with all rights.
#pragma once

#include <string>
#include <vector>

#include "mend/base/command.h"
#include "protocol/meta/folder.h"

namespace mendfs::mend {

namespace folder_op = protocol::folder_op;

struct Target {
  std::string path;  // as the user would type it again
  bool is_in_mount = false;
};

/// Call this in place of add_path(). `target` outlives the choice.
CLI::Option* add_target(CLI::App& app, Target& target, const std::string& description, Choice& choice);

/// Returns the entries of all pages. Errors are those of Servers::change(), and a refusal names the path.
Task<Result<protocol::FolderReply>> ask_folder(Servers* servers, Target target, protocol::FolderOperation operation);

}  // namespace mendfs::mend
