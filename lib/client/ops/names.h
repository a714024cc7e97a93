// Names, directories, links and extended attributes: passed to the metaserver, with what this mount knows better put
// into the answers. Loop thread only.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/base/types.h"
#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/write/reporter.h"
#include "client/write/syncer.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/task.h"
#include "protocol/meta/changed_names.h"
#include "protocol/meta/folder.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "protocol/meta/xattr.h"

namespace mendfs::client {

class Names {
 public:
  Names(const Options& options, Background& background, MetaClient& meta, MetaCache& cache, Inodes& inodes,
        Writer& writer, Syncer& syncer, Reporter& reporter)
      : options_(options),
        background_(background),
        meta_(meta),
        cache_(cache),
        inodes_(inodes),
        writer_(writer),
        syncer_(syncer),
        reporter_(reporter) {}

  // As in Filesystem.
  Task<Result<protocol::Attributes>> lookup(InodeNumber parent, std::string name);
  Task<Result<protocol::Attributes>> make(protocol::MakeRequest request);
  Task<Result<void>> remove(protocol::RemoveRequest request);
  Task<Result<protocol::Attributes>> link(protocol::LinkRequest request);
  Task<Result<void>> rename(protocol::RenameRequest request);
  Task<Result<protocol::ReadDirectoryReply>> read_directory(InodeNumber inode, std::uint64_t cookie,
                                                            std::uint32_t count_max, ListForm form);
  Task<Result<protocol::ChangedNamesRequest::Answer>> changed_names(InodeNumber inode, protocol::FeedPosition since);
  Task<Result<std::string>> read_link(InodeNumber inode);
  Task<Result<std::string>> get_xattr(InodeNumber inode, std::string name);
  Task<Result<std::vector<std::string>>> list_xattrs(InodeNumber inode);
  Task<Result<void>> set_xattr(protocol::SetXattrRequest request);
  Task<Result<void>> remove_xattr(InodeNumber inode, std::string name);
  Task<Result<protocol::StatFsReply>> statfs(InodeNumber at);
  Task<Result<protocol::FolderReply>> ask_folder(protocol::FolderRequest request, Time now);

  /// Makes a name and its inode; with the session's write mark if the request says so. The caller has checked that the
  /// mount is writable.
  Task<Result<Answered<protocol::MakeRequest>>> make_inode(protocol::MakeRequest request);

 private:
  template <class Request>
  Task<Result<void>> change_xattr(Request request);
  template <class Request>
  Task<Result<void>> change_directory(Request request);
  Task<Result<void>> protect_source(const protocol::RenameRequest* request);
  bool may_be_unsynced(InodeNumber parent, const std::string& name);
  Task<void> report_closed();
  Task<void> read_whole(InodeNumber directory);

  const Options& options_;
  Background& background_;
  MetaClient& meta_;
  MetaCache& cache_;
  Inodes& inodes_;
  Writer& writer_;
  Syncer& syncer_;
  Reporter& reporter_;
  std::set<InodeNumber> being_read_;  // directories, whole
};

}  // namespace mendfs::client
