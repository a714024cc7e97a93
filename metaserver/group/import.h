// Makes a store of an export (protocol/control/export_file.h). Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "env/env.h"
#include "env/task.h"
#include "protocol/control/export_file.h"

namespace mendfs::metaserver {

/// The store is flushed when so much of it is in memory.
constexpr std::size_t kImportUnflushedMax = 32u << 20;

/// The new store `store` has all of `file`, on the device. Whatever had that name is gone. After an error it may have a
/// part, and the sentence speaks of the file as "it".
Task<Result<std::unique_ptr<Kv>>> import_state(Env& env, std::string file, std::string store);

/// Gives the next bytes of an export, and none at its end.
using ExportSource = std::function<Task<Result<std::string>>(std::uint64_t offset)>;
struct Imported {
  std::unique_ptr<Kv> kv;
  protocol::ExportHead head;
};
/// The same for an export that lies elsewhere.
Task<Result<Imported>> import_from(Env& env, ExportSource source, std::string store);

}  // namespace mendfs::metaserver
