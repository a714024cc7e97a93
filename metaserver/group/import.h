// Makes a store of an export (protocol/control/export_file.h). Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "env/env.h"
#include "env/task.h"

namespace mendfs::metaserver {

/// The new store `store` has all of `file`, on the device. Whatever had that name is gone. After an error it may have a
/// part, and the sentence speaks of the file as "it".
Task<Result<std::unique_ptr<Kv>>> import_state(Env& env, std::string file, std::string store);

}  // namespace mendfs::metaserver
