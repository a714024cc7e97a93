// What open() and create() give out, until release(). The owner of FileUse. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "client/base/types.h"
#include "client/cache/kernel_cache.h"
#include "client/cache/meta_cache.h"
#include "client/ops/metaserver_watch.h"
#include "client/ops/names.h"
#include "client/read/read_ahead.h"
#include "client/session/meta_client.h"
#include "client/state/first_versions.h"
#include "client/state/handle.h"
#include "client/state/inodes.h"
#include "client/write/attribute_setter.h"
#include "client/write/reporter.h"
#include "env/background.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class Handles {
 public:
  Handles(Loop& loop, const Options& options, Background& background, MetaClient& meta, MetaCache& cache,
          KernelCache& kernel, Inodes& inodes, FirstVersions& first_versions, Names& names, Reporter& reporter,
          AttributeSetter& setter, MetaserverWatch& watch, ReadAhead& read_ahead)
      : loop_(loop),
        options_(options),
        background_(background),
        meta_(meta),
        cache_(cache),
        kernel_(kernel),
        inodes_(inodes),
        first_versions_(first_versions),
        names_(names),
        reporter_(reporter),
        setter_(setter),
        watch_(watch),
        read_ahead_(read_ahead) {}

  /// How the front end has come to an inode: a name that it remembers may lead elsewhere by now.
  enum class Came { ByName, ByInode };

  // As in Filesystem. A handle enters the ledger only as it is returned: nobody would release it before.
  Task<Result<Opened>> open(InodeNumber inode, OpenFlags flags, Came came);
  Task<Result<Opened>> create(protocol::MakeRequest request, OpenFlags flags);
  void release(HandleId id);

  /// StaleHandle: it is not open, or its file is gone. Io: a lock that was taken through it was lost.
  Result<std::shared_ptr<Handle>> find(HandleId id) const;
  /// Whether the file has a handle, or is about to get one.
  bool is_open(InodeNumber inode) const;

  /// Bytes of the file were given up: every handle hears of it once.
  void record_loss(const File& file, const Error& error);
  /// Bytes were lost before they were synced. Each handle that writes hears of it once.
  void record_unsynced_loss(const File& file, const Error& error);
  /// A lock that was taken through the handle was lost: find() answers Io for it from now on.
  void record_lost_lock(HandleId id);
  /// Gives up read-ahead that nobody is going to use.
  void forget_old_read_ahead();

  // For the succession of workers.
  /// Requires: the inodes have its file.
  void inherit(HandleId id, const HandleNote& note);
  void number_from(std::uint64_t first) { next_number_ = std::max(next_number_, first); }
  /// Bytes of these files died with a worker. Their writers answer Io from now on. So does the next fsync, unless one
  /// of them was closed or synced before: a mapping hears nothing.
  void cut_off(const std::set<InodeNumber>& files);
  /// As find(), for a close or an fsync.
  Result<std::shared_ptr<Handle>> find_to_tell(HandleId id);
  static bool take_untold_loss(const File& file) { return std::exchange(file->use_.has_untold_loss, false); }
  /// Until then the kernel may have names that lead elsewhere, and of which the cache knows nothing.
  void doubt_names(Time until) { names_doubted_until_ = until; }
  Time names_doubted_until() const { return names_doubted_until_; }
  /// The caller is about to return a loss. It leaves the ledger afterwards: the answer may die with the worker.
  void save_when_told(HandleId id) { background_.spawn(save_later(id)); }
  void save_all();
  /// The inode of each handle that was opened for writing.
  std::vector<InodeNumber> written_files() const;

 private:
  /// Keeps an inode from being given up while an open of it is on its way.
  class Opening;
  /// Gives a handle back that nobody is left to take.
  struct Claim;

  Task<Result<Opened>> do_open(InodeNumber inode, OpenFlags flags, Came came, std::shared_ptr<Claim> claim);
  Task<Result<Opened>> do_create(protocol::MakeRequest request, OpenFlags flags, std::shared_ptr<Claim> claim);
  Opened add(const File& file, const OpenFlags& flags);
  Task<void> close(File file);
  void enter_in_ledger(HandleId id);
  void save(HandleId id, const Handle& handle);
  Task<void> save_later(HandleId id);

  Loop& loop_;
  const Options& options_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  KernelCache& kernel_;
  Inodes& inodes_;
  FirstVersions& first_versions_;
  Names& names_;
  Reporter& reporter_;
  AttributeSetter& setter_;
  MetaserverWatch& watch_;
  ReadAhead& read_ahead_;
  std::map<HandleId, std::shared_ptr<Handle>> handles_;
  std::map<InodeNumber, std::uint32_t> openings_;
  std::uint64_t next_number_ = 1;
  Time names_doubted_until_ = Time::min();
};

}  // namespace mendfs::client
