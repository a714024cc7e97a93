// Gives an empty file the bytes of another one without copying them (docs/decisions/0030-layers.md). Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "client/base/types.h"
#include "client/cache/kernel_cache.h"
#include "client/cache/meta_cache.h"
#include "client/ops/handles.h"
#include "client/session/meta_client.h"
#include "client/write/reporter.h"
#include "env/background.h"
#include "env/random.h"
#include "env/task.h"
#include "protocol/meta/clone.h"

namespace mendfs::client {

class Cloner {
 public:
  Cloner(const Options& options, Random& random, Background& background, MetaClient& meta, MetaCache& cache,
         KernelCache& kernel, Handles& handles, Writer& writer, Reporter& reporter)
      : options_(options),
        random_(random),
        background_(background),
        meta_(meta),
        cache_(cache),
        kernel_(kernel),
        handles_(handles),
        writer_(writer),
        reporter_(reporter) {}

  // Filesystem explains these two.
  Result<Uuid> offer(HandleId source);
  Task<Result<void>> clone(Uuid offer, HandleId target, protocol::CloneUse use);

  /// For copy_file_range(2): clones if this is how a whole large file is copied into an empty one, or the next piece of
  /// that. Returns how many bytes were cloned, or nothing if they have to be copied.
  Task<std::optional<std::uint64_t>> clone_piece(FilePlace from, FilePlace to, std::uint64_t size);

 private:
  Task<Result<void>> submit(std::shared_ptr<Handle> source, std::shared_ptr<Handle> target,
                            protocol::CloneRequest request);

  const Options& options_;
  Random& random_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  KernelCache& kernel_;
  Handles& handles_;
  Writer& writer_;
  Reporter& reporter_;
};

}  // namespace mendfs::client
