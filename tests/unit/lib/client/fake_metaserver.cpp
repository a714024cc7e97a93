#include <sys/stat.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <utility>

#include "block/placement.h"
#include "env/future.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/times.h"
#include "rpc/xml.h"
#include "tests/unit/lib/client/fake_cluster.h"

namespace mendfs::client {

using namespace protocol;

FakeMetaserver::FakeMetaserver(Env& env, FakeCluster& cluster, FakeNamespace& names, std::uint32_t member)
    : env_(env), cluster_(cluster), names_(names), member_(member) {
  add<OpenSessionRequest>();
  add<RenewRequest>();
  add<CloseSessionRequest>();
  add<LookupRequest>();
  add<GetAttributesRequest>();
  add<SetAttributesRequest>();
  add<MakeRequest>();
  add<RemoveRequest>();
  add<RenameRequest>();
  add<OpenRequest>();
  add<ReportRequest>();
  add<ReportManyRequest>();
  add<RecordReadsRequest>();
  add<AbandonRequest>();
  add<CloneRequest>();
  add<UnmarkRequest>();
  add<ReadDirectoryRequest>();
  add<StatFsRequest>();
  add<ChangesRequest>();
  add<ClaimLocksRequest>();
  add<LockRequest>();
  add<UnlockRequest>();
  auto listener = env.network.listen(cluster.metaserver_address(member), *this);
  REQUIRE(listener);
  listener_ = std::move(*listener);
}

Task<HttpReply> FakeMetaserver::on_request(HttpRequest request) {
  while (cluster_.hanging.count(member_) > 0) co_await sleep_for(env_.loop, std::chrono::seconds(1));
  HttpReply reply;
  if (request.body.find("meta.members") != std::string::npos) {
    reply.body = rpc::write_reply(describe_group());
    co_return reply;
  }
  if (names_.leader != member_) {
    reply.status = 503;
    reply.body = "another one leads";
    co_return reply;
  }
  std::string body = co_await methods_.answer(std::move(request.body));
  reply.body = std::move(body);
  co_return reply;
}

rpc::Value FakeMetaserver::describe_group() const {
  rpc::Array members;
  for (std::uint32_t member = 0; member < cluster_.member_count; ++member)
    members.emplace_back(to_string(cluster_.metaserver_address(member)));
  rpc::Struct group;
  group["leads"] = names_.leader == member_;
  group["epoch"] = names_.epoch;
  group["members"] = std::move(members);
  group["cluster"] = to_string(ClusterId{7, 7});
  return rpc::Value(std::move(group));
}

Task<void> FakeMetaserver::on_stream(std::shared_ptr<FrameStream>) { co_return; }

template <class Request>
void FakeMetaserver::add() {
  methods_.add_packed(Request::kMethod, "fake",
                      [this](std::string packed) { return answer<Request>(std::move(packed)); });
}

template <class Request>
Task<std::string> FakeMetaserver::answer(std::string packed) {
  std::string reply = answer_now<Request>(packed);
  if constexpr (std::is_same_v<Request, SetAttributesRequest>) co_await sleep_for(env_.loop, names_.setattr_delay);
  if constexpr (std::is_same_v<Request, LookupRequest>) co_await sleep_for(env_.loop, names_.lookup_delay);
  if constexpr (std::is_same_v<Request, MakeRequest>)
    if (names_.make_delay > Duration::zero()) co_await sleep_for(env_.loop, names_.make_delay);
  if constexpr (std::is_same_v<Request, ReadDirectoryRequest>) co_await sleep_for(env_.loop, names_.listing_delay);
  if constexpr (std::is_same_v<Request, ChangesRequest>)
    if (!names_.forgets_changes) co_await sleep_for(env_.loop, std::chrono::milliseconds(50));
  co_return reply;
}

template <class Request>
std::string FakeMetaserver::answer_now(const std::string& packed) {
  const Result<Request> request = unpack<Request>(packed);
  REQUIRE(request);
  // What each mount asks by itself is not counted.
  constexpr bool kIsByItself = std::is_same_v<Request, ChangesRequest> || std::is_same_v<Request, ClaimLocksRequest>;
  if (!kIsByItself) ++names_.calls;
  MetaReply reply;
  reply.epoch = names_.epoch;
  reply.level = names_.level;
  const CallHeader& call = request->call;
  constexpr bool kOpensSession = std::is_same_v<Request, OpenSessionRequest>;
  if (!kOpensSession && names_.sessions.count(call.session) == 0) {
    reply.code = ErrorCode::Refused;
    return pack(reply);
  }
  REQUIRE((call.sequence == 0 || call.sequence - call.answered_below < protocol::kChangesUnderWayMax));
  const auto before = names_.answered.find({call.session, call.sequence});
  if (call.sequence != 0 && before != names_.answered.end()) return before->second;
  const auto result = handle(*request);
  reply.code = result.code();
  if (result) {
    reply.body = pack(*result);
    reply.touched = std::exchange(touched_, {});
    if (call.sequence != 0) reply.index = ++names_.log_index;
  } else {
    reply.message = result.error().message;
  }
  reply.as_of = names_.log_index;
  reply.time = env_.loop.wall_now();
  const std::string packed_reply = pack(reply);
  if (call.sequence != 0) names_.answered[{call.session, call.sequence}] = packed_reply;
  return packed_reply;
}

Result<OpenSessionRequest::Answer> FakeMetaserver::handle(const OpenSessionRequest& request) {
  MENDFS_TRY_VOID(check_release("this client", request.release, names_.level));
  names_.sessions.insert(request.call.session);
  OpenSessionRequest::Answer answer;
  answer.cluster = {7, 7};
  answer.ring = cluster_.ring(0);
  for (const auto& [range, list] : cluster_.lists.lists()) answer.ring.lists.push_back(list);
  return answer;
}

Result<RenewRequest::Answer> FakeMetaserver::handle(const RenewRequest& request) {
  if (!names_.renews) return Error{ErrorCode::Unavailable, "no renewals"};
  names_.said_open.insert(names_.said_open.end(), request.open.begin(), request.open.end());
  names_.said_not_open.insert(names_.said_not_open.end(), request.not_open.begin(), request.not_open.end());
  for (const InodeNumber inode : request.not_open) std::erase(names_.unlinked, inode);
  RingInfo ring = cluster_.ring(request.lists, request.digest);
  names_.slots_told += ring.slots.size();
  return RenewRequest::Answer{.ring = std::move(ring), .unlinked = names_.unlinked, .broken_locks = {}};
}

Result<Nothing> FakeMetaserver::handle(const CloseSessionRequest& request) {
  names_.sessions.erase(request.call.session);
  return Nothing{};
}

Result<Attributes> FakeMetaserver::find(InodeNumber inode) const {
  const auto found = names_.inodes.find(inode);
  if (found == names_.inodes.end()) return Error{ErrorCode::StaleHandle, "no such inode"};
  return found->second;
}

Result<Attributes> FakeMetaserver::handle(const LookupRequest& request) {
  const auto found = names_.names.find(request.name);
  if (found == names_.names.end()) return Error{ErrorCode::NotFound, "no such name"};
  return find(found->second);
}

Result<Attributes> FakeMetaserver::handle(const GetAttributesRequest& request) { return find(request.inode); }

Result<Attributes> FakeMetaserver::handle(const SetAttributesRequest& request) {
  ++names_.setattrs;
  MENDFS_TRY(Attributes attributes, find(request.inode));
  if (request.size && (*request.size < attributes.size || request.cuts_writes))
    attributes.cuts.add({attributes.cuts.number() + 1, *request.size});
  if (request.size && *request.size > attributes.size) attributes.mode |= kMayHaveHoles;
  if (request.size) attributes.size = *request.size;
  if (request.mode) attributes.mode = (attributes.mode & ~07777u) | *request.mode;
  if (request.uid) attributes.uid = *request.uid;
  if (request.mtime) attributes.mtime = request.mtime->now ? env_.loop.wall_now() : request.mtime->time;
  ++attributes.change;
  names_.inodes[request.inode] = attributes;
  return attributes;
}

Result<Attributes> FakeMetaserver::handle(const MakeRequest& request) {
  if (names_.names.count(request.name) > 0) return Error{ErrorCode::Exists, "taken"};
  Attributes attributes;
  attributes.inode = names_.next_inode++;
  attributes.mode = request.mode;
  attributes.link_count = 1;
  attributes.change = 1;
  const Range first = range_at(0, names_.ring);
  const std::uint32_t columns = cluster_.lists.column_count(first);
  attributes.layout = {names_.ring, columns, static_cast<std::uint32_t>(attributes.inode % columns), names_.block_size,
                       cluster_.lists.find(first)->copy_count};
  attributes.layout.stripe_blocks = names_.stripe_blocks;
  attributes.inherited.audit = names_.audit;
  names_.inodes[attributes.inode] = attributes;
  names_.names[request.name] = attributes.inode;
  if (request.open_for_write) names_.marks.insert({attributes.inode, request.call.session});
  if (request.open_for_write && names_.lets_owe) attributes.mode |= kSizeIsOwed;
  return attributes;
}

Result<Nothing> FakeMetaserver::handle(const RemoveRequest& request) {
  const auto found = names_.names.find(request.name);
  if (found == names_.names.end()) return Error{ErrorCode::NotFound, "no such name"};
  names_.unlinked.push_back(found->second);
  names_.names.erase(found);
  return Nothing{};
}

Result<Nothing> FakeMetaserver::handle(const RenameRequest& request) {
  const auto found = names_.names.find(request.name);
  if (found == names_.names.end()) return Error{ErrorCode::NotFound, "no such name"};
  names_.names[request.new_name] = found->second;
  names_.names.erase(request.name);
  return Nothing{};
}

Result<OpenRequest::Answer> FakeMetaserver::handle(const OpenRequest& request) {
  if (request.write) names_.marks.insert({request.inode, request.call.session});
  const bool is_written_elsewhere = std::any_of(names_.marks.begin(), names_.marks.end(), [&](const auto& mark) {
    return mark.first == request.inode && mark.second != request.call.session;
  });
  MENDFS_TRY(Attributes attributes, find(request.inode));
  return OpenRequest::Answer{std::move(attributes), is_written_elsewhere};
}

Result<Nothing> FakeMetaserver::handle(const RecordReadsRequest& request) {
  ++names_.reads_told;
  for (const RecordReadsRequest::Read& read : request.reads) names_.inodes[read.inode].atime = read.atime;
  return Nothing{};
}

Result<Attributes> FakeMetaserver::handle(const ReportRequest& request) {
  MENDFS_TRY(Attributes attributes, find(request.inode));
  names_.settles.push_back(request);
  if (request.size && request.cut != attributes.cuts.number()) return Error{ErrorCode::Stale, "cut"};
  attributes.size = std::max(attributes.size, request.size.value_or(0));
  if (request.mtime) add_late_mtime(attributes, *request.mtime, request.ctime, request.is_mtime_set);
  add_late_ctime(attributes, request.ctime);
  if (request.atime) attributes.atime = *request.atime;
  if (request.mode) attributes.mode = (attributes.mode & ~07777u) | *request.mode;
  if (request.has_holes) attributes.mode |= kMayHaveHoles;
  if (request.uid) attributes.uid = *request.uid;
  if (request.gid) attributes.gid = *request.gid;
  ++attributes.change;
  if (request.close_write) names_.marks.erase({request.inode, request.call.session});
  names_.inodes[request.inode] = attributes;
  return attributes;
}

Result<Nothing> FakeMetaserver::handle(const ReportManyRequest& request) {
  ++names_.many;
  for (ReportRequest report : request.reports) {
    report.call = request.call;
    const Result<Attributes> reported = handle(report);
    if (reported) touched_.inodes.push_back(*reported);
  }
  return Nothing{};
}

Result<Nothing> FakeMetaserver::handle(const UnmarkRequest& request) {
  ++names_.unmarks;
  for (const InodeNumber inode : request.inodes) names_.marks.erase({inode, request.call.session});
  return Nothing{};
}

Result<Attributes> FakeMetaserver::handle(const AbandonRequest& request) {
  MENDFS_TRY(Attributes attributes, find(request.inode));
  names_.abandoned.push_back(request);
  attributes.cuts.add({attributes.cuts.number() + 1, std::max(request.size, attributes.size)});
  ++attributes.change;
  names_.inodes[request.inode] = attributes;
  return attributes;
}

/// The target gets the size alone.
Result<CloneRequest::Answer> FakeMetaserver::handle(const CloneRequest& request) {
  MENDFS_TRY(const Attributes source, find(request.source));
  Attributes& target = names_.inodes.at(request.inode);
  target.size = source.size;
  ++target.change;
  return CloneRequest::Answer{target, source.content_change};
}

Result<ReadDirectoryReply> FakeMetaserver::handle(const ReadDirectoryRequest&) {
  ++names_.listings;
  ReadDirectoryReply reply;
  reply.parent = kRootInode;
  reply.end = true;
  for (const auto& [name, inode] : names_.names) {
    MENDFS_TRY(Attributes attributes, find(inode));
    reply.entries.push_back({name, reply.entries.size() + 1, std::move(attributes)});
  }
  return reply;
}

/// Grants all.
Result<LockRequest::Answer> FakeMetaserver::handle(const LockRequest& request) {
  if (request.lock.owner.kind == LockKind::Append) names_.appending.insert(request.inode);
  MENDFS_TRY(Attributes attributes, find(request.inode));
  return LockRequest::Answer{LockResult::Granted, std::move(attributes), false};
}

Result<Nothing> FakeMetaserver::handle(const UnlockRequest& request) {
  names_.appending.erase(request.inode);
  return Nothing{};
}

/// What tests change behind the client's back they name themselves.
Result<ChangesRequest::Answer> FakeMetaserver::handle(const ChangesRequest& request) {
  if (!names_.tells_changes) return Error{ErrorCode::NotSupported, "no feed of changes"};
  ++names_.changes_asked;
  ChangesRequest::Answer answer;
  answer.up_to = answer.newest = names_.log_index;
  answer.unknown = names_.forgets_changes || request.epoch != names_.epoch || request.since > names_.log_index;
  answer.inodes = std::exchange(names_.changed_elsewhere, {});
  answer.recalls = std::exchange(names_.recalls, {});
  return answer;
}

}  // namespace mendfs::client
