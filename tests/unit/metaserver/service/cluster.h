// A metaserver and fake dataservers in a simulated world, and a client that calls it.
//
// The filesystem has the installed settings, unless the test pins others (tests/unit/layouts.h). These tests are slow,
// so they are not repeated in the original layout.
#pragma once

#include <catch2/catch.hpp>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "env/future.h"
#include "metaserver/service/meta_server.h"
#include "protocol/meta/folder.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"
#include "rpc/client.h"
#include "tests/unit/layouts.h"
#include "tests/unit/metaserver/service/checkpoint_disk.h"
#include "tests/unit/metaserver/service/fake_dataserver.h"

namespace mendfs::metaserver {

using namespace std::chrono_literals;

/// The reply to a change or read, decoded.
template <class Request>
struct Called {
  protocol::MetaReply meta;
  typename Request::Reply reply;
  bool ok() const { return meta.code == ErrorCode::Ok; }
};

class Cluster {
 public:
  explicit Cluster(std::size_t slot_count = 3, std::uint64_t seed = 1)
      : settings_(wanted_settings(static_cast<std::uint32_t>(slot_count))),
        world_(seed),
        meta_(world_.process("metaserver")),
        client_(world_.process("client")) {
    options_.is_installed = settings_.is_installed;
    options_.block_size = settings_.block_size;
    options_.copy_count = settings_.copy_count;
    options_.write_min = settings_.write_min;
    for (std::size_t i = 0; i < slot_count; ++i) {
      stores_.push_back(blank_store(static_cast<Slot>(i), static_cast<std::uint32_t>(slot_count)));
      nodes_.emplace_back();
      addresses_.push_back(to_string(node_address(i)));
    }
  }
  ~Cluster() {
    server_.reset();
    nodes_.clear();
  }

  static std::shared_ptr<FakeStore> blank_store(Slot index, std::uint32_t slot_count) {
    auto store = std::make_shared<FakeStore>();
    store->identity.index = index;
    store->identity.slot_count = slot_count;
    store->identity.blank = true;
    return store;
  }

  const TestSettings& settings() const { return settings_; }
  sim::SimWorld& world() { return world_; }
  sim::SimProcess& meta() { return meta_; }
  MetaServerOptions& options() { return options_; }
  MetaServer& server() { return *server_; }
  const std::vector<std::string>& addresses() const { return addresses_; }
  FakeDataserver& node(std::size_t i) { return *nodes_[i]; }
  std::shared_ptr<FakeStore>& store(std::size_t i) { return stores_[i]; }
  static Address node_address(std::size_t i) { return {"127.0.0.1", static_cast<std::uint16_t>(2222 + i)}; }
  static Address meta_address() { return {"127.0.0.1", 1111}; }

  Result<void> start_server() {
    server_ = std::make_unique<MetaServer>(meta_env_, options_);
    return sim::run(world_, server_->start());
  }
  void kill_server() {
    server_.reset();
    meta_.kill();
    meta_.start();
  }
  void cut_server_power() {
    server_.reset();
    meta_.power_cut();
    meta_.start();
  }
  void start_node(std::size_t i) {
    sim::SimProcess& process = world_.process("dataserver " + std::to_string(i));
    nodes_[i] = std::make_unique<FakeDataserver>(process.env(), node_address(i), stores_[i]);
  }
  void start_nodes() {
    for (std::size_t i = 0; i < nodes_.size(); ++i) start_node(i);
  }
  void kill_node(std::size_t i) {
    nodes_[i].reset();
    sim::SimProcess& process = world_.process("dataserver " + std::to_string(i));
    process.kill();
    process.start();
  }

  template <class Request>
  Called<Request> call(Request request, Duration limit = 20s) {
    return decode<Request>(sim::run(
        world_,
        rpc::call_packed(client_.env().network, meta_address(), Request::kMethod, pack(request), world_.now() + limit),
        limit + 1s));
  }
  /// The same without waiting: it is there once it was answered.
  template <class Request>
  std::shared_ptr<std::optional<Called<Request>>> begin(Request request) {
    auto answer = std::make_shared<std::optional<Called<Request>>>();
    scope_.spawn(ask(&client_.env().network, std::move(request), answer, world_.now() + 20s));
    return answer;
  }
  template <class Request>
  static Called<Request> decode(const Result<std::string>& answer) {
    Called<Request> called;
    if (!answer.ok()) {
      called.meta.code = answer.code();
      called.meta.message = answer.error().message;
      return called;
    }
    called.meta = *unpack<protocol::MetaReply>(*answer);
    if (called.ok()) called.reply = *unpack<typename Request::Reply>(called.meta.body);
    return called;
  }
  Result<rpc::Value> call_by_hand(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return sim::run(
        world_, rpc::call(client_.env().network, meta_address(), method, std::move(parameters), world_.now() + 20s));
  }

  /// The first mount that succeeds creates the filesystem, and the root folder then gets its settings.
  Called<protocol::OpenSessionRequest> mount(SessionId session, std::vector<std::string> addresses) {
    protocol::OpenSessionRequest request;
    request.level = kLevel;
    request.call.session = session;
    request.addresses = std::move(addresses);
    request.root_uid = 1000;
    request.client_name = "test";
    Called<protocol::OpenSessionRequest> mounted = call(request);
    if (mounted.ok() && !std::exchange(has_filesystem_, true) && settings_.is_installed) set_up_root(session);
    return mounted;
  }
  Called<protocol::MakeRequest> make(SessionId session, std::uint64_t sequence, const std::string& name,
                                     bool open_for_write = false) {
    protocol::MakeRequest request;
    request.call = {.session = session, .sequence = sequence, .answered_below = 0};
    request.parent = kRootInode;
    request.name = name;
    request.mode = 0100644;
    request.open_for_write = open_for_write;
    return call(request);
  }
  Called<protocol::LookupRequest> lookup(SessionId session, const std::string& name) {
    protocol::LookupRequest request;
    request.call.session = session;
    request.parent = kRootInode;
    request.name = name;
    return call(request);
  }
  Called<protocol::RenewRequest> renew(SessionId session, std::vector<InodeNumber> not_open = {}) {
    protocol::RenewRequest request;
    request.call.session = session;
    request.not_open = std::move(not_open);
    return call(request);
  }
  /// Lets time pass with the session renewing.
  void live(SessionId session, Duration duration) {
    const Time end = world_.now() + duration;
    while (world_.now() < end) {
      (void)renew(session);
      world_.run_for(1s);
    }
  }

 private:
  static TestSettings wanted_settings(std::uint32_t host_count) {
    const TestSettings original;
    if (OriginalLayout::is_wanted()) return original;
    TestSettings settings = installed_test_settings(host_count);
    if (NoTrash::is_wanted()) settings.trash = original.trash;
    if (TwoCopies::is_wanted()) settings.copy_count = settings.write_min = original.copy_count;
    if (ReadAudit::is_wanted()) settings.audit = original.audit;
    if (SmallBlocks::is_wanted()) settings.block_size = original.block_size;
    return settings;
  }
  /// Sets what MetaServerOptions cannot express, as `mend init` does.
  void set_up_root(SessionId session) {
    const std::uint32_t stripe_size = settings_.stripe_blocks * settings_.block_size;
    const Result<rpc::Value> striped = call_by_hand("ns.set_redundancy", {"/", 0, 0, 0, stripe_size, settings_.audit});
    INFO((striped.ok() ? "" : striped.error().message));
    REQUIRE(striped.ok());
    if (settings_.trash == 0h) return;
    protocol::folder_op::Set set;
    set.settings.trash = Duration(settings_.trash).count();
    protocol::FolderRequest request;
    request.call.session = session;
    request.operation = set;
    request.path = "/";
    const Called<protocol::FolderRequest> answer = call(request);
    INFO(answer.meta.message);
    REQUIRE(answer.ok());
  }

  template <class Request>
  static Task<void> ask(Network* network, Request request, std::shared_ptr<std::optional<Called<Request>>> answer,
                        Time deadline) {
    std::string packed = pack(request);
    const Result<std::string> raw =
        co_await rpc::call_packed(*network, meta_address(), Request::kMethod, std::move(packed), deadline);
    *answer = decode<Request>(raw);
  }

  const TestSettings settings_;
  bool has_filesystem_ = false;
  sim::SimWorld world_;
  sim::SimProcess& meta_;
  CheckpointDisk meta_disk_{meta_};
  Env meta_env_{meta_.env().loop, meta_.env().network, meta_disk_, meta_.env().kv, meta_.env().random, meta_.env().log};
  sim::SimProcess& client_;
  std::vector<std::shared_ptr<FakeStore>> stores_;
  std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<FakeDataserver>> nodes_;
  MetaServerOptions options_{.address = meta_address()};
  std::unique_ptr<MetaServer> server_;
  Scope scope_;
};

constexpr SessionId kSessionA{1, 1};
constexpr SessionId kSessionB{2, 2};

/// A running cluster with session A mounted.
inline std::unique_ptr<Cluster> mounted_cluster(std::size_t slot_count = 3) {
  auto cluster = std::make_unique<Cluster>(slot_count);
  cluster->start_nodes();
  if (!cluster->start_server().ok()) return nullptr;
  if (!cluster->mount(kSessionA, cluster->addresses()).ok()) return nullptr;
  return cluster;
}

}  // namespace mendfs::metaserver
