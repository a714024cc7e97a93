// A metaserver and dataservers that are just clever enough for a client: real messages over the simulated network, maps
// instead of stores. Tests look into them, damage them and make them refuse.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "block/holders.h"
#include "block/types.h"
#include "client/filesystem.h"
#include "env/env.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/serve.h"
#include "protocol/block/write_data.h"
#include "protocol/meta/clone.h"
#include "protocol/meta/locks.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "rpc/method_table.h"
#include "tests/sim/world/world.h"
#include "tests/unit/layouts.h"

namespace mendfs::client {

struct FakeBlock {
  Version version;
  std::uint64_t cut = 0;
  std::vector<std::byte> bytes;
  bool is_hole = false;
  bool is_damaged = false;  // its bytes have a bit flipped, its digest is of the right ones
};

/// What one dataserver keeps; outlives its process.
struct FakeStore {
  Slot slot = 0;
  Uuid boot{1, 1};
  Generation generation{2, 2};
  std::map<std::pair<InodeNumber, BlockIndex>, FakeBlock> blocks;
  std::uint64_t position = 0;
  std::uint64_t synced = 0;
  std::vector<protocol::EarlierLife> earlier;
  std::uint64_t lost_below = 0;  // of all its ranges
  std::map<InodeNumber, CutList> cuts;
  std::uint64_t term = 1;    // as the metaserver tells it
  bool is_reachable = true;  // the same
  bool is_complete = true;
  bool hangs = false;                     // it takes requests, and answers when this is over
  std::map<InodeNumber, ErrorCode> gone;  // data numbers, and what who asks for them is answered
  bool takes_direct_writes = true;
  bool promises_first_writes = false;
  std::optional<Error> write_refusal;          // answers every write with it
  std::vector<protocol::WriteRequest> writes;  // as they came, retries included
  std::vector<protocol::DirectWriteRequest> direct_writes;
  std::uint32_t data_reads = 0;
  Duration read_delay{0};
  std::uint32_t digest_reads = 0;
  std::uint32_t audits = 0;  // messages
  bool audits_hang = false;
  std::uint32_t repairs = 0;
  std::uint32_t maps = 0;
  std::size_t map_runs_max = 256;  // of one answer, for each range; 8 at least, or no page fits
  std::uint32_t syncs = 0;
  std::optional<Error> sync_refusal;  // answers every sync with it
};

class FakeCluster;

/// Serves a store; one life of a process.
class FakeDataserver : public ConnectionHandler, public protocol::BlockService {
 public:
  FakeDataserver(Env& env, FakeCluster& cluster, FakeStore& store);

  Task<HttpReply> on_request(HttpRequest request) override;
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override;

  Result<protocol::HelloReply> on_hello(const protocol::HelloRequest& request) override;
  protocol::ServedTask<protocol::WriteRequest> serve(protocol::WriteRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::DirectWriteRequest> serve(protocol::DirectWriteRequest, Buffer,
                                                           protocol::Caller) override;
  protocol::ServedTask<protocol::AuditRequest> serve(protocol::AuditRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::ReadRequest> serve(protocol::ReadRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::MapRequest> serve(protocol::MapRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::RepairRequest> serve(protocol::RepairRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::SyncRequest> serve(protocol::SyncRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::ForwardRequest> serve(protocol::ForwardRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::FetchRequest> serve(protocol::FetchRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::ListRequest> serve(protocol::ListRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::HandshakeRequest> serve(protocol::HandshakeRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::AskWriteRequest> serve(protocol::AskWriteRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::WriteAnewRequest> serve(protocol::WriteAnewRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::OfferRequest> serve(protocol::OfferRequest, Buffer, protocol::Caller) override {
    co_return Error{ErrorCode::Refused, "this server takes no blocks"};
  }

 private:
  Result<void> check(const protocol::FileRef& file);
  Task<void> until_it_answers();
  Env& env_;
  FakeCluster& cluster_;
  FakeStore& store_;
  std::unique_ptr<Listener> listener_;
};

/// What the metaserver knows; outlives its process. Names are flat: all in the root directory.
struct FakeNamespace {
  std::uint64_t epoch = 1;
  std::uint32_t leader = 0;  // the member of the group that serves
  Level level = kLevel;      // below kPromisedLevel, the metaserver is of an earlier release and opens no session
  std::uint64_t log_index = 0;
  InodeNumber next_inode = 10;
  RingNumber ring = 1;                           // of new files
  std::uint32_t block_size = kBlockSizeDefault;  // of new files
  std::uint32_t stripe_blocks = 1;               // of new files
  bool audit = true;                             // of new files
  std::map<InodeNumber, protocol::Attributes> inodes;
  std::map<std::string, InodeNumber> names;
  std::set<std::pair<InodeNumber, SessionId>> marks;
  std::set<SessionId> sessions;
  std::map<std::pair<SessionId, std::uint64_t>, std::string> answered;
  std::vector<protocol::ReportRequest> settles;
  std::uint32_t reads_told = 0;  // calls
  std::uint32_t setattrs = 0;
  protocol::StatFsReply space;
  std::uint32_t spaces_told = 0;
  std::vector<protocol::AbandonRequest> abandoned;
  int unmarks = 0;                    // calls, each of many files
  std::vector<InodeNumber> unlinked;  // asked at each renewal until answered
  std::vector<InodeNumber> said_open, said_not_open;
  // Of replies; what they say, or do, is of the moment when the request came.
  Duration setattr_delay{0};
  Duration lookup_delay{0};
  Duration make_delay{0};
  Duration listing_delay{0};
  bool tells_changes = false;                  // so that the client may keep attributes and names
  std::vector<InodeNumber> changed_elsewhere;  // told with the next answer to who asks for changes
  bool forgets_changes = false;                // says at once that it does not know what has changed
  std::uint32_t changes_asked = 0;
  bool lets_owe = false;                  // the sizes of new files
  int many = 0;                           // calls that reported many files
  std::vector<protocol::Recall> recalls;  // with the next answer to who asks for changes
  std::set<InodeNumber> appending;        // files to which a mount has the right to append
  bool renews = true;                     // otherwise renewals fail, and all else works
  std::size_t slots_told = 0;             // in all renewals
  std::uint32_t calls = 0;
  std::uint32_t listings = 0;
};

/// One member of a group. All of them have the same names.
class FakeMetaserver : public ConnectionHandler {
 public:
  FakeMetaserver(Env& env, FakeCluster& cluster, FakeNamespace& names, std::uint32_t member);
  Task<HttpReply> on_request(HttpRequest request) override;
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override;

 private:
  template <class Request>
  void add();
  template <class Request>
  Task<std::string> answer(std::string packed);
  template <class Request>
  std::string answer_now(const std::string& packed);
  Result<protocol::OpenSessionRequest::Answer> handle(const protocol::OpenSessionRequest& request);
  Result<protocol::RenewRequest::Answer> handle(const protocol::RenewRequest& request);
  Result<protocol::Nothing> handle(const protocol::CloseSessionRequest& request);
  Result<protocol::Attributes> handle(const protocol::LookupRequest& request);
  Result<protocol::Attributes> handle(const protocol::GetAttributesRequest& request);
  Result<protocol::Attributes> handle(const protocol::SetAttributesRequest& request);
  Result<protocol::Attributes> handle(const protocol::MakeRequest& request);
  Result<protocol::Nothing> handle(const protocol::RemoveRequest& request);
  Result<protocol::Nothing> handle(const protocol::RenameRequest& request);
  Result<protocol::OpenRequest::Answer> handle(const protocol::OpenRequest& request);
  Result<protocol::Attributes> handle(const protocol::ReportRequest& request);
  Result<protocol::Nothing> handle(const protocol::ReportManyRequest& request);
  Result<protocol::Nothing> handle(const protocol::RecordReadsRequest& request);
  Result<protocol::Attributes> handle(const protocol::AbandonRequest& request);
  Result<protocol::CloneRequest::Answer> handle(const protocol::CloneRequest& request);
  Result<protocol::Nothing> handle(const protocol::UnmarkRequest& request);
  Result<protocol::StatFsReply> handle(const protocol::StatFsRequest&) {
    ++names_.spaces_told;
    return names_.space;
  }
  Result<protocol::ReadDirectoryReply> handle(const protocol::ReadDirectoryRequest& request);
  Result<protocol::ChangesRequest::Answer> handle(const protocol::ChangesRequest& request);
  Result<protocol::LockRequest::Answer> handle(const protocol::LockRequest& request);
  Result<protocol::Nothing> handle(const protocol::UnlockRequest& request);
  Result<protocol::Nothing> handle(const protocol::ClaimLocksRequest&) { return protocol::Nothing{}; }
  Result<protocol::Attributes> find(InodeNumber inode) const;
  rpc::Value describe_group() const;

  Env& env_;
  FakeCluster& cluster_;
  FakeNamespace& names_;
  const std::uint32_t member_;
  protocol::Touched touched_;  // by the change that is being made
  rpc::MethodTable methods_;
  std::unique_ptr<Listener> listener_;
};

class FakeCluster {
 public:
  explicit FakeCluster(std::uint32_t slot_count, std::uint64_t seed = 1);

  const AtLevel level{kLevel};  // for calls that begin outside the loop of their mount
  const ChosenSettings settings;
  sim::SimWorld world;
  FakeNamespace names;
  std::vector<FakeStore> stores;
  std::uint64_t next_version = 1;
  std::set<std::pair<WriteId, Range>> applied;
  HolderTable lists;            // as the metaserver tells them
  std::uint64_t last_term = 1;  // or number of a list
  std::set<SessionId> fenced;
  std::uint32_t member_count = 1;        // of the group of metaservers
  std::set<std::uint32_t> hanging = {};  // members that take calls and never answer

  Address metaserver_address(std::uint32_t member = 0) const {
    return {"127.0.0.1", static_cast<std::uint16_t>(1111 + member)};
  }
  Address address_of(Slot slot) const { return {"127.0.0.1", static_cast<std::uint16_t>(2000 + slot)}; }
  sim::SimProcess& server(Slot slot) { return world.process("server" + std::to_string(slot)); }
  sim::SimProcess& metaserver(std::uint32_t member = 0) {
    return world.process("metaserver" + (member == 0 ? "" : std::to_string(member)));
  }
  sim::SimProcess& client() { return world.process("client"); }
  void start_server(Slot slot);
  void start_metaserver(std::uint32_t member = 0);
  /// The first of so many, which all run now.
  void start_group(std::uint32_t member_count);
  void elect(std::uint32_t member);

  /// A mounted filesystem in the process "client".
  std::unique_ptr<Filesystem> mount(Options options = {}, Hooks hooks = {});
  std::vector<Slot> holders(BlockIndex block, const Layout& layout) const;
  Slot primary(BlockIndex block, const Layout& layout) const { return holders(block, layout).front(); }
  /// Another list, which the metaserver tells from now on. Who comes in has all that those who stay have.
  void set_holders(Range range, const std::vector<Slot>& slots);
  /// In all lists.
  void replace_holder(Slot gone, std::optional<Slot> by);
  /// New files go to a ring of its own, of all servers there are.
  void add_ring(std::uint32_t copy_count, std::uint32_t write_min);
  /// The same, of these servers.
  void add_ring(const std::vector<Slot>& slots, std::uint32_t copy_count, std::uint32_t write_min);
  void end_ring(const Layout& layout);
  /// As the metaserver does it: the file's bytes have another number now, in a ring of its own with blocks of this
  /// size. The old ones are still there. Returns their number. New files go to that ring, too.
  InodeNumber move_data(InodeNumber inode, std::uint32_t block_size);
  /// All dataservers have heard that they are not needed any more.
  void forget_data(InodeNumber number, ErrorCode answer);
  Slot add_server();
  /// All dataservers, unless they have this digest, and the lists above this number.
  protocol::RingInfo ring(std::uint64_t known, std::uint64_t digest = 0) const;
  /// The file's bytes as its primaries have them.
  std::vector<std::byte> stored(InodeNumber inode) const;

  template <class T>
  T run(Task<T> task, Duration limit = std::chrono::seconds(600)) {
    return sim::run(world, std::move(task), limit);
  }
};

}  // namespace mendfs::client
