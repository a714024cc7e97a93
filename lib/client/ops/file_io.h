// Reading, writing and syncing files through their handles. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "base/buffer.h"
#include "client/base/types.h"
#include "client/cache/kernel_cache.h"
#include "client/cache/meta_cache.h"
#include "client/ops/appends.h"
#include "client/ops/handles.h"
#include "client/read/read_ahead.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/state/read_times.h"
#include "client/write/attribute_setter.h"
#include "client/write/reporter.h"
#include "client/write/syncer.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class FileIo {
 public:
  FileIo(Loop& loop, const Options& options, Background& background, MetaClient& meta, MetaCache& cache,
         KernelCache& kernel, Inodes& inodes, ReadTimes& read_times, Handles& handles, Writer& writer, Syncer& syncer,
         Reporter& reporter, AttributeSetter& setter, ReadAhead& read_ahead, Appends& appends)
      : loop_(loop),
        options_(options),
        background_(background),
        meta_(meta),
        cache_(cache),
        kernel_(kernel),
        inodes_(inodes),
        read_times_(read_times),
        handles_(handles),
        writer_(writer),
        syncer_(syncer),
        reporter_(reporter),
        setter_(setter),
        read_ahead_(read_ahead),
        appends_(appends) {}

  // As in Filesystem.
  Task<Result<Buffer>> read(HandleId id, std::uint64_t offset, std::uint32_t size);
  Task<Result<std::uint32_t>> write(HandleId id, PreparedWrite bytes, WriteFlags flags);
  Task<Result<void>> allocate(HandleId id, AllocateMode mode, std::uint64_t offset, std::uint64_t length);
  Task<Result<protocol::Attributes>> truncate(protocol::SetAttributesRequest request, std::optional<HandleId> id);
  Task<Result<void>> flush(HandleId id);
  Task<Result<void>> fsync(HandleId id, bool data_only);
  /// fsync of what this mount has written to all open files. Fails while a file is open that has lost a write.
  Task<Result<void>> sync_all();

  // A write can also be given up after its file was closed. The mount counts these losses, as syncfs(2) does.
  void record_given_up(const Error& why);
  /// So many losses have been reported by a sync. Read it when a sync begins.
  std::uint64_t given_up_reported() const { return given_up_reported_; }
  /// Call it as the last step of the sync, so that a cancelled sync leaves the error for the next one.
  Result<void> report_given_up(std::uint64_t reported_before);

 private:
  Task<void> until_kernel_knows_cut(File file, std::uint64_t read_end);
  Task<Result<void>> drop_capability(File file);
  Task<Result<void>> check_space(std::uint64_t size);
  Task<Result<void>> ask_for_room(File file);
  Task<void> ask_for_room_and_tell(File file, Promise<Unit> done);
  Task<Result<void>> check_quotas(File file, std::uint64_t more);
  Task<Result<std::shared_ptr<const Appends::Turn>>> find_end(File file);
  Task<Result<void>> make_hole(std::shared_ptr<Handle> handle, std::uint64_t offset, std::uint64_t end);
  Task<Result<void>> grow(std::shared_ptr<Handle> handle, std::uint64_t end);
  Task<Result<void>> deliver_all(std::shared_ptr<Handle> handle);
  Task<Result<void>> sync_own_writes(HandleId id, bool data_only);
  Task<Result<void>> sync_writes_of_others(File file);
  Result<void> report_losses(HandleId id, Handle& handle, const Result<void>& synced);
  Task<Result<void>> sync_handle(std::shared_ptr<Handle> handle, bool data_only);
  Task<Result<void>> deliver_and_sync_bytes(std::shared_ptr<Handle> handle);
  Task<Result<void>> sync_bytes(File file);
  Task<Result<void>> sync_file(File file, bool data_only);

  Loop& loop_;
  const Options& options_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  KernelCache& kernel_;
  Inodes& inodes_;
  ReadTimes& read_times_;
  Handles& handles_;
  Writer& writer_;
  Syncer& syncer_;
  Reporter& reporter_;
  AttributeSetter& setter_;
  ReadAhead& read_ahead_;
  Appends& appends_;
  std::uint64_t given_up_count_ = 0;
  std::uint64_t given_up_reported_ = 0;
  Error last_given_up_;
};

}  // namespace mendfs::client
