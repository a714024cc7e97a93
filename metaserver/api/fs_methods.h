// The "fs.*" methods, which mounts call: decode, ask the namespace or submit a command, answer (protocol/meta/meta.h).
#pragma once

#include <string>

#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/ring_keeper.h"
#include "metaserver/commit/core.h"
#include "metaserver/placement/redundancy.h"
#include "metaserver/sessions/lock_keeper.h"
#include "metaserver/sessions/owed_sizes.h"
#include "metaserver/sessions/session_keeper.h"
#include "metaserver/sessions/truncates.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "protocol/meta/xattr.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class FsMethods {
 public:
  FsMethods(Core& core, RingKeeper& ring, SessionKeeper& sessions, CutTeller& cuts, LockKeeper& locks)
      : core_(core),
        ring_(ring),
        sessions_(sessions),
        cuts_(cuts),
        locks_(locks),
        sizes_(core),
        truncates_(core, cuts),
        redundancy_(core, ring) {}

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
  Task<Result<Outcome>> mount(protocol::OpenSessionRequest request);

  // Reads.
  Result<protocol::Attributes> read(const protocol::LookupRequest& request);
  Result<protocol::Attributes> read(const protocol::GetAttributesRequest& request);
  Result<protocol::OpenRequest::Answer> read(const protocol::OpenRequest& request);
  Result<protocol::ReadLinkReply> read(const protocol::ReadLinkRequest& request);
  Result<protocol::ReadDirectoryReply> read(const protocol::ReadDirectoryRequest& request);
  Result<protocol::XattrReply> read(const protocol::GetXattrRequest& request);
  Result<protocol::ListXattrReply> read(const protocol::ListXattrRequest& request);
  Result<protocol::StatFsReply> read(const protocol::StatFsRequest& request);
  Result<protocol::Nothing> read(const protocol::EndWaitRequest& request) { return locks_.read(request); }
  Result<protocol::TestLockRequest::Answer> read(const protocol::TestLockRequest& request) {
    return locks_.read(request);
  }
  Result<protocol::RenewRequest::Answer> read(const protocol::RenewRequest& request);

  Core& core_;
  RingKeeper& ring_;
  SessionKeeper& sessions_;
  CutTeller& cuts_;
  LockKeeper& locks_;
  OwedSizes sizes_;
  Truncates truncates_;
  RedundancyKeeper redundancy_;
};

}  // namespace mendfs::metaserver
