#include "metaserver/api/fs_methods.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "env/future.h"
#include "metaserver/snapshots/comparison.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/take_over.h"

namespace mendfs::metaserver {

using namespace protocol;

namespace {

template <class Request>
constexpr bool kIsOfLocks = std::is_same_v<Request, LockRequest> || std::is_same_v<Request, UnlockRequest> ||
                            std::is_same_v<Request, ClaimLocksRequest>;

/// Whether the reply has the attributes of the inode that the request is about.
template <class Request>
constexpr bool kTellsOfInode = std::is_same_v<Request, GetAttributesRequest> ||
                               std::is_same_v<Request, SetAttributesRequest> || std::is_same_v<Request, LinkRequest> ||
                               std::is_same_v<Request, OpenRequest> || std::is_same_v<Request, LockRequest>;

/// The directory in which a request names something; 0 for none.
template <class Request>
InodeNumber directory_of(const Request& request) {
  if constexpr (std::is_same_v<Request, ReadDirectoryRequest>)
    return request.inode;
  else if constexpr (requires { request.parent; })
    return request.parent;
  else
    return 0;
}

/// The inodes that a request names. A refusal tells something of them, too.
template <class Request>
std::vector<InodeNumber> named_by(const Request& request) {
  std::vector<InodeNumber> inodes;
  if constexpr (requires { request.inode; }) inodes.push_back(request.inode);
  if constexpr (requires { request.parent; }) inodes.push_back(request.parent);
  if constexpr (requires { request.new_parent; }) inodes.push_back(request.new_parent);
  return inodes;
}

/// The files, or the directories of new ones, whose quotas the asker has to know.
std::vector<InodeNumber> limited_in(const MakeRequest& request) {
  return std::vector<InodeNumber>(request.open_for_write ? 1 : 0, request.parent);
}
std::vector<InodeNumber> limited_in(const OpenRequest& request) {
  return std::vector<InodeNumber>(request.write ? 1 : 0, request.inode);
}
std::vector<InodeNumber> limited_in(const SetAttributesRequest& request) {
  return std::vector<InodeNumber>(request.size ? 1 : 0, request.inode);
}
std::vector<InodeNumber> limited_in(const StatFsRequest& request) { return {request.at}; }
std::vector<InodeNumber> limited_in(const CloneRequest& request) { return {request.inode}; }
std::vector<InodeNumber> limited_in(const ReportRequest& request) { return {request.inode}; }
std::vector<InodeNumber> limited_in(const ReportManyRequest& request) {
  std::vector<InodeNumber> inodes;
  for (const ReportRequest& report : request.reports) inodes.push_back(report.inode);
  return inodes;
}
template <class Request>
std::vector<InodeNumber> limited_in(const Request&) {
  return {};
}

/// The inodes of which an answer tells something that clients cache.
std::vector<InodeNumber> told_by(const LookupRequest& request, const Attributes& found) {
  return {request.parent, found.inode};
}
std::vector<InodeNumber> told_by(const GetAttributesRequest& request, const Attributes&) { return {request.inode}; }
std::vector<InodeNumber> told_by(const OpenRequest& request, const OpenRequest::Answer&) { return {request.inode}; }
std::vector<InodeNumber> told_by(const ReadDirectoryRequest& request, const ReadDirectoryReply& page) {
  std::vector<InodeNumber> inodes{request.inode};
  for (const Dentry& entry : page.entries) inodes.push_back(entry.attributes.inode);
  return inodes;
}
template <class Request, class Reply>
std::vector<InodeNumber> told_by(const Request&, const Reply&) {
  return {};
}

/// The attributes that an answer to a look at names tells.
std::vector<Attributes> found_in(const Attributes& found) { return {found}; }
std::vector<Attributes> found_in(const ReadDirectoryReply& page) {
  std::vector<Attributes> found;
  for (const Dentry& entry : page.entries) found.push_back(entry.attributes);
  return found;
}

Error in_a_snapshot() { return {ErrorCode::ReadOnly, "a snapshot cannot be changed"}; }

template <class Reply>
Result<Outcome> to_outcome(const Result<Reply>& reply) {
  if (!reply.ok()) return reply.error();
  Outcome outcome;
  outcome.body = pack(*reply);
  return outcome;
}

}  // namespace

template <class Request>
void FsMethods::add(rpc::MethodTable& methods, std::string help) {
  methods.add_packed(Request::kMethod, std::move(help),
                     [this](std::string packed) { return serve<Request>(std::move(packed)); });
}

void FsMethods::add_to(rpc::MethodTable& methods) {
  add<OpenSessionRequest>(methods,
                          "A mount begins: makes the filesystem or compares its dataservers, opens a session.");
  add<RenewRequest>(methods, "Renews a session's lease; asks which unlinked files it has open.");
  add<ChangesRequest>(methods, "What other sessions have changed since a log entry; waits until there is something.");
  add<TakeOverRequest>(methods, "A new worker goes on with a mount; fences the session of one that has died.");
  add<CloseSessionRequest>(methods, "A clean unmount: ends the session.");
  add<LookupRequest>(methods, "A name in a directory: its attributes.");
  add<GetAttributesRequest>(methods, "An inode's attributes.");
  add<SetAttributesRequest>(methods, "Changes mode, owner, size or times.");
  add<MakeRequest>(methods, "Makes a file, directory, symlink, FIFO, socket or device.");
  add<RemoveRequest>(methods, "Removes a name: unlink or rmdir.");
  add<LinkRequest>(methods, "Gives an inode one more name.");
  add<RenameRequest>(methods, "Moves a name, replacing, refusing to replace, or exchanging.");
  add<KnownRenameRequest>(methods, "The same, if the name still leads to this inode.");
  add<ReadLinkRequest>(methods, "A symlink's target.");
  add<ReadDirectoryRequest>(methods, "A page of a directory, with attributes.");
  add<ChangedNamesRequest>(methods, "The names in a directory that have changed since a log entry.");
  add<SeeRequest>(methods, "All that is known of an inode, for a mirror.");
  add<CompareRequest>(methods, "A page of the names that differ between two directories, for a mirror.");
  add<OpenRequest>(methods, "Opens an inode; a writer's session gets an open-for-write lease.");
  add<ReportRequest>(methods, "Size and times that a writer has learnt; ends its open-for-write lease at close.");
  add<RecordReadsRequest>(methods, "When inodes were last read.");
  add<AbandonRequest>(methods, "Truncates what a writer could not deliver and nobody else counts on.");
  add<ReportManyRequest>(methods, "The same of many files.");
  add<UnmarkRequest>(methods,
                     "Ends a session's open-for-write leases on files that it has closed and has nothing to tell of.");
  add<CloneRequest>(methods, "Gives an empty file the bytes of another one, without a copy.");
  add<SetXattrRequest>(methods, "Sets an extended attribute.");
  add<RemoveXattrRequest>(methods, "Removes an extended attribute.");
  add<GetXattrRequest>(methods, "An extended attribute's value.");
  add<ListXattrRequest>(methods, "The names of an inode's extended attributes.");
  add<LockRequest>(methods, "Takes a lock on bytes of a file.");
  add<AwaitLockRequest>(methods, "Waits until a lock could be taken.");
  add<EndWaitRequest>(methods, "Nobody waits any more for a lock.");
  add<UnlockRequest>(methods, "Gives locked bytes free, or a delegation back.");
  add<TestLockRequest>(methods, "Says which lock would keep another one from being granted.");
  add<ClaimLocksRequest>(methods, "All locks that a session has, after a restart of the metaserver.");
  add<StatFsRequest>(methods, "Space and inodes of the filesystem.");
}

template <class Request>
Task<std::string> FsMethods::serve(std::string packed) {
  Result<Outcome> outcome = Outcome{};
  Result<Request> request = unpack<Request>(packed);
  const SessionId session = request.ok() ? request->call.session : SessionId{};
  const InodeNumber directory = request.ok() ? directory_of(*request) : 0;
  const std::vector<InodeNumber> limited = request.ok() ? limited_in(*request) : std::vector<InodeNumber>();
  if (!request.ok()) {
    outcome = request.error();
  } else if (leading_.submitter.failure()) {
    outcome = Error{ErrorCode::Unavailable, "the metaserver has stopped: " + leading_.submitter.failure()->message};
  } else if (!std::is_same_v<Request, OpenSessionRequest> && !sessions_.is_open(request->call.session)) {
    outcome = Error{ErrorCode::Refused, "this session has ended or never began: mount anew"};
  } else {
    outcome = co_await answer(std::move(*request));
  }
  MetaReply reply;
  reply.code = outcome.code();
  reply.epoch = leading_.incarnation.epoch;
  // A blank directory may stand in for the real one, and mounts take no answer below an epoch that they have heard.
  if (outcome.code() == ErrorCode::Refused || outcome.code() == ErrorCode::Unavailable) {
    const Result<std::optional<ClusterRecord>> cluster = leading_.names.cluster();
    if (cluster.ok() && !cluster->has_value()) reply.epoch = 1;
  }
  reply.as_of = leading_.names.applied_index();
  if (outcome.ok()) {
    reply.code = outcome->code;
    reply.message = std::move(outcome->message);
    reply.index = outcome->index;
    if (outcome->as_of != 0) reply.as_of = outcome->as_of;
    if (outcome->index != 0) reply.as_of = outcome->index;
    reply.repeated = outcome->repeated;
    reply.touched = std::move(outcome->touched);
    std::erase_if(reply.touched.inodes,
                  [&](const Attributes& attributes) { return delegations_.is_owed(attributes, session); });
    reply.body = std::move(outcome->body);
    reply.rooms = rooms_above(limited);
  } else {
    reply.message = outcome.error().message;
  }
  reply.lists = lists_.newest_told();
  reply.time = leading_.loop.wall_now();
  if (const Result<SnapshotTotals> totals = leading_.names.snapshot_totals(); totals.ok())
    reply.newest_freeze = totals->newest_freeze;
  if (sessions_.is_open(session)) {
    Audience& audience = leading_.feed.audience();
    reply.view = audience.view_of(session);
    // A kernel cannot be told to forget the name of a directory, so it keeps none of a ".snap".
    reply.is_alone = directory != 0 && !is_snapshots_directory(directory) &&
                     audience.is_alone(session, directory, leading_.loop.now());
  }
  co_return pack(reply);
}

template <class Request>
Task<Result<Outcome>> FsMethods::answer(Request request) {
  // This brings the inode into memory for all that follows.
  if constexpr (std::is_same_v<Request, GetAttributesRequest> || std::is_same_v<Request, OpenRequest>)
    (void)co_await leading_.names.without_blocking([&] { return leading_.names.attributes(request.inode); });
  if constexpr (kTellsOfInode<Request>) {
    std::vector<InodeNumber> inodes{request.inode};
    MENDFS_CO_TRY_VOID(co_await delegations_.until_reported(std::move(inodes), request.call.session));
  }
  if constexpr (std::is_same_v<Request, RenewRequest>) co_await lists_.until_published(request.lists);
  if constexpr (std::is_same_v<Request, OpenSessionRequest>) {
    const Result<OpenSessionRequest::Answer> opened = co_await mounts_.open(std::move(request));
    co_return to_outcome(opened);
  } else if constexpr (std::is_same_v<Request, CloseSessionRequest>) {
    MENDFS_CO_TRY_VOID(co_await sessions_.close(request.call.session));
    co_return Outcome{};
  } else if constexpr (std::is_same_v<Request, TakeOverRequest>) {
    MENDFS_CO_TRY_VOID(co_await sessions_.take_over(request.call.session, request.before));
    co_return to_outcome(Result<Nothing>(Nothing()));
  } else if constexpr (std::is_same_v<Request, ChangesRequest>) {
    const Result<ChangesRequest::Answer> changes = co_await leading_.feed.wait(std::move(request));
    co_return to_outcome(changes);
  } else if constexpr (std::is_same_v<Request, OpenRequest>) {
    Result<OpenRequest::Answer> found = read(request);
    // A file that counts as written elsewhere cannot be mapped, for as long as the new descriptor is open.
    if (found.ok() && found->is_written_elsewhere) {
      co_await delegations_.until_closes_are_known(request.inode, request.call.session);
      found = read(request);
    }
    if (!found.ok() || !is_change(request)) co_return co_await tell(std::move(request), found);
    const InodeNumber inode = request.inode;
    if (is_in_snapshot(inode)) co_return in_a_snapshot();
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    MENDFS_CO_TRY(const bool was_held, co_await held_.freeze(inode));
    MENDFS_CO_TRY(const bool is_shared, leading_.names.shares_bytes(inode));
    if (was_held || is_shared || !found->attributes.below.empty())
      MENDFS_CO_TRY_VOID(co_await thaw_if_frozen(inode, is_shared));
    const Result<Outcome> opened = co_await change(std::move(request));
    // From now on it stays where it is.
    MENDFS_CO_TRY_VOID(co_await cuts_.until_moved(inode));
    co_return opened;
  } else if constexpr (std::is_same_v<Request, AwaitLockRequest> || std::is_same_v<Request, TestLockRequest>) {
    const Result<typename Request::Answer> news = co_await locks_.answer(std::move(request));
    co_return to_outcome(news);
  } else if constexpr (kIsOfLocks<Request>) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    co_return co_await locks_.change(std::move(request));
  } else if constexpr (std::is_same_v<Request, LookupRequest> || std::is_same_v<Request, ReadDirectoryRequest>) {
    co_return co_await look(std::move(request));
  } else if constexpr (std::is_same_v<Request, SeeRequest>) {
    co_return to_outcome(co_await see_file(leading_.names, std::move(request)));
  } else if constexpr (std::is_same_v<Request, CompareRequest>) {
    co_return to_outcome(co_await compare_folders(leading_.loop, leading_.names, request));
  } else if constexpr (Request::kMayChange) {
    co_return co_await change(std::move(request));
  } else {
    auto found = read(request);
    co_return co_await tell(std::move(request), std::move(found));
  }
}

template <class Request>
Task<Result<Outcome>> FsMethods::look(Request request) {
  const SessionId session = request.call.session;
  for (;;) {
    auto reply = co_await leading_.names.without_blocking([&] { return read(request); });
    if constexpr (std::is_same_v<Request, ReadDirectoryRequest>) {
      if (reply.ok() && reply->entries.empty() && !reply->end) {
        co_await turn_for_long(leading_.loop);
        continue;
      }
    }
    std::vector<InodeNumber> owed;
    if (reply.ok())
      for (const Attributes& attributes : found_in(*reply))
        if (delegations_.is_owed(attributes, session)) owed.push_back(attributes.inode);
    if (owed.empty()) co_return co_await tell(std::move(request), std::move(reply));
    // Whoever makes more files here reports them at once from now on, so that this comes to an end.
    leading_.feed.audience().tell(session, directory_of(request), leading_.names.applied_index());
    MENDFS_CO_TRY_VOID(co_await delegations_.until_reported(std::move(owed), session));
  }
}

template <class Request, class Reply>
Task<Result<Outcome>> FsMethods::tell(Request request, Result<Reply> reply) {
  const std::uint64_t as_of = leading_.names.applied_index();
  std::vector<InodeNumber> inodes = named_by(request);
  if (reply.ok()) {
    for (const InodeNumber inode : told_by(request, *reply)) {
      leading_.feed.audience().tell(request.call.session, inode, as_of);
      inodes.push_back(inode);
    }
  }
  if (std::ranges::any_of(inodes, is_in_snapshot)) {
    leading_.feed.audience().tell(request.call.session, kAllSnapshots, as_of);
    inodes.push_back(kAllSnapshots);
  }
  Result<Outcome> outcome = to_outcome(reply);
  if (outcome.ok()) outcome->as_of = as_of;
  co_await leading_.feed.until_seen(request.call.session, std::move(inodes), as_of);
  co_return outcome;
}

template <class Request>
Task<Result<Outcome>> FsMethods::change(Request request) {
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  if (std::ranges::any_of(named_by(request), is_in_snapshot)) co_return in_a_snapshot();
  if constexpr (std::is_same_v<Request, RemoveRequest> || std::is_base_of_v<RenameRequest, Request>) {
    bool is_snapshots = is_snapshots_name(request.parent, request.name);
    if constexpr (std::is_base_of_v<RenameRequest, Request>)
      is_snapshots = is_snapshots || is_snapshots_name(request.new_parent, request.new_name);
    if (is_snapshots) {
      // The first attempt may have taken a real one away.
      MENDFS_CO_TRY(const std::optional<Outcome> before, leading_.names.remembered(request.call));
      if (!before) co_return in_a_snapshot();
    }
  }
  if constexpr (std::is_same_v<Request, SetXattrRequest>) {
    if (is_storage_setting(request.name)) co_return co_await redundancy_.set_attribute(std::move(request));
  }
  if constexpr (std::is_same_v<Request, MakeRequest>) {
    // If others look into the directory, they would wait for the size.
    const bool is_alone = leading_.feed.audience().is_alone(request.call.session, request.parent, leading_.loop.now());
    if (request.open_for_write && is_alone) request.mode |= kMayOweSize;
  }
  if constexpr (std::is_base_of_v<RenameRequest, Request>) {
    if (const InodeNumber moved = moved_into_quota(request); moved != 0) co_await delegations_.until_summed(moved);
  }
  MENDFS_CO_TRY(std::optional<Outcome> known, leading_.names.remembered(request.call));
  Result<Outcome> outcome = Outcome{};
  bool may_be_cut = known.has_value();  // the first time that it was asked for
  if constexpr (std::is_same_v<Request, LinkRequest> || std::is_base_of_v<RenameRequest, Request>) {
    Command::Body body = request;
    outcome = co_await moves_.submit(std::move(body), std::move(known));
  } else if (known) {
    outcome = std::move(*known);
  } else if constexpr (std::is_same_v<Request, SetAttributesRequest>) {
    if (request.size) MENDFS_CO_TRY_VOID(co_await held_.freeze(request.inode));
    outcome = co_await truncates_.submit(request, &may_be_cut);
  } else if constexpr (std::is_same_v<Request, CloneRequest>) {
    const Result<void> usable = co_await held_.check(request.source);
    Task<Result<Outcome>> cloning = usable.ok() ? clones_.submit(request) : clones_.refuse(request, usable.error());
    outcome = co_await std::move(cloning);
    if (request.use == CloneUse::Rollback && refusal_of(outcome).ok()) moves_.note_rollback_of(request.inode);
  } else {
    Command::Body body = request;
    outcome = co_await leading_.submitter.submit(std::move(body));
  }
  // An earlier attempt of this call may have taken the last room in the log while this attempt waited behind it.
  if (outcome.code() == ErrorCode::NoSpace) {
    MENDFS_CO_TRY(std::optional<Outcome> earlier, leading_.names.remembered(request.call));
    may_be_cut = earlier.has_value();
    if (earlier) outcome = std::move(*earlier);
  }
  if (outcome.ok()) {
    const std::uint64_t as_of = outcome->index != 0 ? outcome->index : leading_.names.applied_index();
    co_await leading_.feed.until_seen(outcome->index, request.call.session, named_by(request));
    // The answer, a refusal too, may tell of what somebody else has just done.
    co_await leading_.feed.until_seen(request.call.session, named_by(request), as_of);
  }
  if constexpr (std::is_same_v<Request, SetAttributesRequest>) {
    if (may_be_cut && request.size && outcome.ok() && outcome->code == ErrorCode::Ok) {
      MENDFS_CO_TRY(Attributes attributes, unpack<Attributes>(outcome->body));
      MENDFS_CO_TRY_VOID(co_await truncates_.until_safe(std::move(request), std::move(attributes)));
    }
  }
  co_return outcome;
}

bool FsMethods::is_snapshots_name(InodeNumber parent, const std::string& name) {
  if (name != kSnapshotsName) return false;
  const Result<Attributes> found = leading_.names.lookup(parent, name);
  return found.ok() && is_in_snapshot(found->inode);
}

Task<Result<void>> FsMethods::thaw_if_frozen(InodeNumber inode, bool is_shared) {
  MENDFS_CO_TRY(const InodeRecord file, leading_.names.record(inode));
  if (!file.layering.is_frozen && !is_shared) co_return Result<void>();
  Command::Body body = ThawFile{inode};
  co_return co_await leading_.commit(std::move(body));
}

std::vector<Room> FsMethods::rooms_above(const std::vector<InodeNumber>& inodes) {
  std::vector<Room> all;
  for (const InodeNumber inode : inodes) {
    const Result<std::vector<Room>> rooms = leading_.names.rooms(inode);
    if (!rooms.ok()) continue;
    for (const Room& room : *rooms)
      if (std::ranges::count(all, room.directory, &Room::directory) == 0) all.push_back(room);
  }
  return all;
}

InodeNumber FsMethods::moved_into_quota(const RenameRequest& request) {
  if (request.parent == request.new_parent) return 0;
  if (rooms_above({request.parent, request.new_parent}).size() == rooms_above({request.parent}).size()) return 0;
  const Result<Attributes> moved = leading_.names.lookup(request.parent, request.name);
  return moved.ok() ? moved->inode : 0;
}

Result<Attributes> FsMethods::read(const LookupRequest& request) {
  return leading_.names.lookup(request.parent, request.name);
}

Result<Attributes> FsMethods::read(const GetAttributesRequest& request) {
  return leading_.names.attributes(request.inode);
}

Result<OpenRequest::Answer> FsMethods::read(const OpenRequest& request) {
  if (sessions_.has_let_go(request.call.session, request.inode))
    return Error{ErrorCode::StaleHandle, "this file was deleted"};
  return leading_.names.open(request);
}

Result<ReadLinkReply> FsMethods::read(const ReadLinkRequest& request) {
  MENDFS_TRY(std::string target, leading_.names.read_link(request.inode));
  return ReadLinkReply{std::move(target)};
}

Result<ReadDirectoryReply> FsMethods::read(ReadDirectoryRequest& request) {
  const std::uint32_t count = std::clamp(request.count_max, 1U, kDirectoryPageMax);
  MENDFS_TRY(NamesRead page, leading_.names.read_directory(request.inode, request.cookie, count));
  if (page.entries.empty()) request.cookie = page.next;
  return ReadDirectoryReply{std::move(page.entries), page.parent, page.end};
}

Result<ChangedNamesRequest::Answer> FsMethods::read(const ChangedNamesRequest& request) {
  // The feed has nothing of the names in a ".snap".
  ChangedNamesRequest::Answer answer =
      leading_.feed.changed_names(request.inode, is_in_snapshot(request.inode) ? FeedPosition() : request.since);
  for (ChangedName& changed : answer.names) {
    const Result<Attributes> found = leading_.names.lookup(request.inode, changed.name);
    if (!found.ok() && found.code() != ErrorCode::NotFound) return found.error();
    if (found.ok() && !is_in_snapshot(found->inode)) changed.mode = found->mode;
  }
  return answer;
}

Result<XattrReply> FsMethods::read(const GetXattrRequest& request) {
  if (is_storage_setting(request.name)) {
    MENDFS_TRY(std::string words, redundancy_.attribute(request.inode, request.name));
    return XattrReply{std::move(words)};
  }
  MENDFS_TRY(std::string value, leading_.names.xattr(request.inode, request.name));
  return XattrReply{std::move(value)};
}

Result<ListXattrReply> FsMethods::read(const ListXattrRequest& request) {
  MENDFS_TRY(std::vector<std::string> names, leading_.names.xattr_names(request.inode));
  return ListXattrReply{std::move(names)};
}

}  // namespace mendfs::metaserver
