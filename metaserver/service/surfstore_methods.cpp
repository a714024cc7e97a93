#include "metaserver/service/surfstore_methods.h"

#include <fmt/core.h>

#include <utility>

#include "block/checksum.h"
#include "metaserver/service/leader_service.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/method_adder.h"
#include "rpc/arguments.h"
#include "rpc/client.h"

namespace mendfs::metaserver {

using rpc::Array;
using rpc::Struct;
using rpc::Value;

namespace {

/// What these clients look for in the error of a server that is to seem dead.
const Error kCrashed{ErrorCode::Unavailable, "isCrashed"};
constexpr auto kLeaderLookEvery = std::chrono::milliseconds(100);
constexpr auto kApplyWait = std::chrono::milliseconds(5);

std::string hash_of(const std::string& bytes) {
  std::string text;
  for (const std::byte byte : sha256(bytes_of(bytes))) text += fmt::format("{:02x}", std::to_integer<unsigned>(byte));
  return text;
}

bool is_passing(ErrorCode code) { return code == ErrorCode::Unavailable || code == ErrorCode::OutcomeUnknown; }

Result<std::vector<VersionRecord::Hash>> read_hashes(const Value& value) {
  const Array* list = value.get<Array>();
  if (list == nullptr) return Error{ErrorCode::InvalidArgument, "the hash list is no array"};
  std::vector<VersionRecord::Hash> hashes;
  for (const Value& hash : *list) {
    const auto* number = hash.get<std::int64_t>();
    const auto* text = hash.get<std::string>();
    if (number == nullptr && text == nullptr)
      return Error{ErrorCode::InvalidArgument, "a hash is neither a string nor an int"};
    hashes.push_back({.is_number = number != nullptr, .text = number != nullptr ? std::to_string(*number) : *text});
  }
  return hashes;
}

Value describe_version(const VersionRecord& record) {
  Array hashes;
  for (const VersionRecord::Hash& hash : record.hashes)
    hashes.push_back(hash.is_number ? Value(std::int64_t{std::stoll(hash.text)}) : Value(hash.text));
  return Array{Value(record.version), Value(std::move(hashes))};
}

}  // namespace

void SurfstoreMethods::add_to(rpc::MethodTable& methods) {
  const auto add = [&](const std::string& name, const char* signature, const char* help, auto handler) {
    protocol::method_adder(methods, this)("surfstore." + name, signature, help, handler, Rights::Public);
  };
  add("ping", "b:", "True.", &SurfstoreMethods::ping);
  for (const char* name : {"isLeader", "isleader"})
    add(name, "b:", "Whether this server leads.", &SurfstoreMethods::is_leader);
  for (const char* name : {"isCrashed", "iscrashed"})
    add(name, "b:", "Whether this server is to seem dead.", &SurfstoreMethods::is_crashed);
  add("crash", "b:", "For tests: this server seems dead to the others, and keeps what it has.",
      &SurfstoreMethods::crash);
  add("restore", "b:", "Ends what crash() began.", &SurfstoreMethods::restore);
  add("updatefile", "b:siA",
      "updatefile(name, version, hashes): True once a majority has it; False unless the version is one above the last.",
      &SurfstoreMethods::update_file);
  add("getfileinfomap", "S:", "All names: {name: [version, hashes]}.", &SurfstoreMethods::file_map);
  add("tester_getversion", "i:s", "The version of a name as this server has it; 0: there is none.",
      &SurfstoreMethods::version);
  add("putblock", "b:6", "Keeps bytes under their SHA-256.", &SurfstoreMethods::put_block);
  add("getblock", "6:s", "The bytes of that SHA-256, in lower-case hex.", &SurfstoreMethods::get_block);
  add("hasblocks", "A:A", "Those of the given hashes of which the bytes are here.", &SurfstoreMethods::has_blocks);
}

Task<Result<Value>> SurfstoreMethods::ping(Parameters) { co_return Value(true); }

Task<Result<Value>> SurfstoreMethods::is_leader(Parameters) { co_return Value(!is_crashed_ && hooks_.is_serving()); }

Task<Result<Value>> SurfstoreMethods::is_crashed(Parameters) { co_return Value(is_crashed_); }

Task<Result<Value>> SurfstoreMethods::crash(Parameters) {
  set_crashed(true);
  co_return Value(true);
}

Task<Result<Value>> SurfstoreMethods::restore(Parameters) {
  set_crashed(false);
  co_return Value(true);
}

void SurfstoreMethods::set_crashed(bool is_crashed) {
  is_crashed_ = is_crashed;
  member_.peers().set_cut_off(is_crashed);
  member_.changed().notify_all();
}

/// Without any leader a call waits for one; it is refused only where another one leads.
Result<void> SurfstoreMethods::check_leads() const {
  if (is_crashed_) return kCrashed;
  if (hooks_.is_serving() || !other_leader().ok()) return {};
  return Error{ErrorCode::Unavailable, "this server does not lead: " + hooks_.who_leads()};
}

Result<Address> SurfstoreMethods::other_leader() const {
  const raft::Replica* replica = member_.replica();
  const raft::Member* leader = replica ? replica->configuration().find(member_.standing().leader) : nullptr;
  if (leader == nullptr || hooks_.is_serving() || member_.standing().leads)
    return Error{ErrorCode::Unavailable, "no other metaserver leads"};
  return parse_address(leader->address);
}

Task<void> SurfstoreMethods::until_changed() {
  auto changed = member_.changed().next();
  (void)co_await changed.until(env_.loop.now() + kLeaderLookEvery);
}

/// At the leader, whoever it is by then.
Task<Result<std::string>> SurfstoreMethods::submit(Command::Body body) {
  const std::string packed = encode(Command{.body = std::move(body)});
  for (;;) {
    if (is_crashed_) co_return kCrashed;
    std::string copy = packed;
    const Result<std::string> answer = co_await try_to_submit(std::move(copy));
    if (answer.ok() || !is_passing(answer.code())) co_return answer;
    co_await until_changed();
  }
}

Task<Result<std::string>> SurfstoreMethods::try_to_submit(std::string packed) {
  Result<std::string> reply = Error{};
  if (hooks_.is_serving()) {
    rpc::Call call{.method = kSubmitMethod, .parameters = {}};
    call.parameters.emplace_back(rpc::Bytes{std::move(packed)});
    MENDFS_CO_TRY(const std::string xml, co_await hooks_.ask_here(std::move(call)));
    MENDFS_CO_TRY(const Value value, rpc::parse_reply(xml));
    reply = value.get<rpc::Bytes>()->bytes;
  } else {
    MENDFS_CO_TRY(Address leader, other_leader());
    reply = co_await rpc::call_packed(env_.network, std::move(leader), kSubmitMethod, std::move(packed),
                                      env_.loop.now() + timing::kHeartbeatTimeout);
  }
  MENDFS_CO_TRY(const std::string bytes, std::move(reply));
  MENDFS_CO_TRY(protocol::ControlReply answer, unpack<protocol::ControlReply>(bytes));
  if (answer.code != ErrorCode::Ok) co_return Error{answer.code, std::move(answer.message)};
  co_return std::move(answer.body);
}

Task<Result<Value>> SurfstoreMethods::update_file(Parameters parameters) {
  MENDFS_CO_TRY_VOID(check_leads());
  MENDFS_CO_TRY(std::string name, rpc::as_text(parameters, 0, "name"));
  const auto* version = parameters.size() > 1 ? parameters[1].get<std::int64_t>() : nullptr;
  if (version == nullptr || parameters.size() != 3)
    co_return Error{ErrorCode::InvalidArgument, "updatefile takes a name, a version and a list of hashes"};
  MENDFS_CO_TRY(std::vector<VersionRecord::Hash> hashes, read_hashes(parameters[2]));
  const Uuid request{env_.random.next(), env_.random.next()};
  VersionRecord record{.version = *version, .hashes = std::move(hashes), .request = request};
  Command::Body body = UpdateVersion{.name = std::move(name), .record = std::move(record)};
  MENDFS_CO_TRY(const std::string answer, co_await submit(std::move(body)));
  MENDFS_CO_TRY(const UpdateVersionReply reply, unpack<UpdateVersionReply>(answer));
  co_return Value(reply.is_taken);
}

Task<Result<Value>> SurfstoreMethods::file_map(Parameters) {
  MENDFS_CO_TRY_VOID(check_leads());
  for (;;) {
    if (is_crashed_) co_return kCrashed;
    Result<Value> map = co_await try_to_read_map();
    if (map.ok() || !is_passing(map.code())) co_return map;
    co_await until_changed();
  }
}

Task<Result<Value>> SurfstoreMethods::try_to_read_map() {
  if (!hooks_.is_serving()) {
    MENDFS_CO_TRY(Address leader, other_leader());
    Parameters nothing;
    co_return co_await rpc::call(env_.network, std::move(leader), "surfstore.getfileinfomap", std::move(nothing),
                                 env_.loop.now() + timing::kHeartbeatTimeout);
  }
  // These clients expect a read to wait from the moment that a majority is gone.
  MENDFS_CO_TRY_VOID(co_await member_.confirm_leading(raft::Proof::Majority));
  using Versions = std::map<std::string, VersionRecord>;
  MENDFS_CO_TRY(const Versions versions, member_.names().versions());
  Struct map;
  for (const auto& [name, record] : versions) map[name] = describe_version(record);
  co_return Value(std::move(map));
}

Task<Result<Value>> SurfstoreMethods::version(Parameters parameters) {
  MENDFS_CO_TRY(const std::string name, rpc::as_text(parameters, 0, "name"));
  MENDFS_CO_TRY(const std::optional<VersionRecord> record, member_.names().version_of(name));
  co_return Value(record ? record->version : std::int64_t{0});
}

Task<Result<Value>> SurfstoreMethods::put_block(Parameters parameters) {
  MENDFS_CO_TRY(std::string bytes, rpc::as_text(parameters, 0, "block"));
  const std::string hash = hash_of(bytes);
  Command::Body body = KeepBytes{.hash = hash, .bytes = std::move(bytes)};
  MENDFS_CO_TRY_VOID(co_await submit(std::move(body)));
  // The leader has them; whoever asks here next shall find them here.
  for (;;) {
    MENDFS_CO_TRY(const std::optional<std::string> kept, member_.names().kept_bytes(hash));
    if (kept) co_return Value(true);
    if (is_crashed_) co_return kCrashed;
    co_await sleep_for(env_.loop, kApplyWait);
  }
}

Task<Result<Value>> SurfstoreMethods::get_block(Parameters parameters) {
  MENDFS_CO_TRY(const std::string hash, rpc::as_text(parameters, 0, "hash"));
  MENDFS_CO_TRY(std::optional<std::string> bytes, member_.names().kept_bytes(hash));
  if (!bytes) co_return Error{ErrorCode::NotFound, "there is no block of this hash"};
  co_return Value(rpc::Bytes{std::move(*bytes)});
}

Task<Result<Value>> SurfstoreMethods::has_blocks(Parameters parameters) {
  const Array* hashes = parameters.size() == 1 ? parameters[0].get<Array>() : nullptr;
  if (hashes == nullptr) co_return Error{ErrorCode::InvalidArgument, "hasblocks takes a list of hashes"};
  Array known;
  for (std::size_t i = 0; i < hashes->size(); ++i) {
    MENDFS_CO_TRY(const std::string hash, rpc::as_text(*hashes, i, "hash"));
    MENDFS_CO_TRY(const std::optional<std::string> bytes, member_.names().kept_bytes(hash));
    if (bytes) known.emplace_back(hash);
  }
  co_return Value(std::move(known));
}

}  // namespace mendfs::metaserver
