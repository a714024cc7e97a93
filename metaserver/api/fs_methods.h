// The "fs.*" methods, which mounts call: decode, ask the namespace or submit a command, answer (protocol/meta/meta.h).
#pragma once

#include <string>
#include <vector>

#include "metaserver/api/mount_calls.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/list_publisher.h"
#include "metaserver/migrate/clone_gate.h"
#include "metaserver/migrate/move_gate.h"
#include "metaserver/placement/redundancy.h"
#include "metaserver/recovery/held_bytes.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/lock_keeper.h"
#include "metaserver/sessions/session_keeper.h"
#include "metaserver/sessions/truncates.h"
#include "protocol/meta/changed_names.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "protocol/meta/xattr.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class FsMethods {
 public:
  FsMethods(Leading& leading, HeldBytes& held, ListPublisher& lists, CutTeller& cuts, LockKeeper& locks,
            SessionKeeper& sessions, Delegations& delegations, Truncates& truncates, RedundancyKeeper& redundancy,
            CloneGate& clones, MoveGate& moves, MountCalls& mounts)
      : leading_(leading),
        held_(held),
        lists_(lists),
        cuts_(cuts),
        locks_(locks),
        sessions_(sessions),
        delegations_(delegations),
        truncates_(truncates),
        redundancy_(redundancy),
        clones_(clones),
        moves_(moves),
        mounts_(mounts) {}

  void add_to(rpc::MethodTable& methods);

 private:
  template <class Request>
  void add(rpc::MethodTable& methods, std::string help);
  template <class Request>
  Task<std::string> serve(std::string packed);
  template <class Request>
  Task<Result<Outcome>> answer(Request request);

  /// Reads names, and what they lead to, when nobody owes the sizes of that any more.
  template <class Request>
  Task<Result<Outcome>> look(Request request);
  /// Answers what was read, once nobody can answer anything older; and remembers whom it was told.
  template <class Request, class Reply>
  Task<Result<Outcome>> tell(Request request, Result<Reply> reply);
  template <class Request>
  Task<Result<Outcome>> change(Request request);

  /// Before a file is opened for writing that has layers, or `is_shared` with a snapshot.
  Task<Result<void>> thaw_if_frozen(InodeNumber inode, bool is_shared);
  /// It is a ".snap", and no real one.
  bool is_snapshots_name(InodeNumber parent, const std::string& name);
  /// As MetaReply::rooms.
  std::vector<protocol::Room> rooms_above(const std::vector<InodeNumber>& inodes);
  /// What the rename moves below a quota of bytes that did not limit it before; 0 for nothing.
  InodeNumber moved_into_quota(const protocol::RenameRequest& request);

  // Reads.
  Result<protocol::Attributes> read(const protocol::LookupRequest& request);
  Result<protocol::Attributes> read(const protocol::GetAttributesRequest& request);
  Result<protocol::OpenRequest::Answer> read(const protocol::OpenRequest& request);
  Result<protocol::ReadLinkReply> read(const protocol::ReadLinkRequest& request);
  /// After an empty page that is not the last, the request asks for the next one.
  Result<protocol::ReadDirectoryReply> read(protocol::ReadDirectoryRequest& request);
  Result<protocol::ChangedNamesRequest::Answer> read(const protocol::ChangedNamesRequest& request);
  Result<protocol::XattrReply> read(const protocol::GetXattrRequest& request);
  Result<protocol::ListXattrReply> read(const protocol::ListXattrRequest& request);
  Result<protocol::StatFsReply> read(const protocol::StatFsRequest& request) { return mounts_.stat_fs(request); }
  Result<protocol::Nothing> read(const protocol::EndWaitRequest& request) { return locks_.read(request); }
  Result<protocol::RenewRequest::Answer> read(const protocol::RenewRequest& request) { return mounts_.renew(request); }

  Leading& leading_;
  HeldBytes& held_;
  ListPublisher& lists_;
  CutTeller& cuts_;
  LockKeeper& locks_;
  SessionKeeper& sessions_;
  Delegations& delegations_;
  Truncates& truncates_;
  RedundancyKeeper& redundancy_;
  CloneGate& clones_;
  MoveGate& moves_;
  MountCalls& mounts_;
};

}  // namespace mendfs::metaserver
