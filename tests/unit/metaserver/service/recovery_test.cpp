#include <catch2/catch.hpp>

#include "tests/unit/metaserver/service/cluster.h"

namespace mendfs::metaserver {
namespace {

std::size_t segment_count(Cluster& cluster) {
  std::size_t count = 0;
  for (const std::string& name : cluster.meta().disk().file_names())
    count += name.starts_with("log/segment-") ? 1U : 0U;
  return count;
}

std::unique_ptr<Cluster> small_cluster(std::uint64_t seed) {
  auto cluster = std::make_unique<Cluster>(2, seed);
  cluster->start_nodes();
  // Small enough that a few hundred changes go through several segments and checkpoints.
  cluster->options().log_segment_size = 16u << 10;
  cluster->options().checkpoint_bytes = 8u << 10;
  if (!cluster->start_server().ok()) return nullptr;
  if (!cluster->mount(kSessionA, cluster->addresses()).ok()) return nullptr;
  return cluster;
}

}  // namespace

TEST_CASE("checkpoints bound the log, and no request waits for one", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  for (std::uint64_t i = 1; i <= 600; ++i) {
    const Time begun = cluster->world().now();
    REQUIRE(cluster->make(kSessionA, i, "name " + std::to_string(i)).ok());
    CHECK(cluster->world().now() - begun < 50ms);
    if (i % 10 == 0) cluster->live(kSessionA, 1s);
  }
  CHECK(segment_count(*cluster) <= 3);
  cluster->kill_server();
  REQUIRE(cluster->start_server().ok());
  for (std::uint64_t i = 1; i <= 600; ++i) REQUIRE(cluster->lookup(kSessionA, "name " + std::to_string(i)).ok());
}

TEST_CASE("a metaserver that has no space for a checkpoint goes on, and loses nothing", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  cluster->live(kSessionA, 1s);  // a new filesystem is saved at once
  cluster->meta().kv().set_full(true);
  for (std::uint64_t i = 1; i <= 500; ++i) REQUIRE(cluster->make(kSessionA, i, std::to_string(i)).ok());
  const std::size_t without_space = segment_count(*cluster);
  cluster->meta().kv().set_full(false);
  for (std::uint64_t i = 501; i <= 600; ++i) REQUIRE(cluster->make(kSessionA, i, std::to_string(i)).ok());
  cluster->live(kSessionA, 1s);
  CHECK(segment_count(*cluster) < without_space);
  cluster->kill_server();
  REQUIRE(cluster->start_server().ok());
  for (std::uint64_t i = 1; i <= 600; ++i) REQUIRE(cluster->lookup(kSessionA, std::to_string(i)).ok());
}

TEST_CASE("neither a kill nor a power cut loses a change that was answered, at any moment", "[recovery]") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    const auto cluster = small_cluster(seed);
    REQUIRE(cluster);
    sim::SimRandom random(seed);
    std::uint64_t made = 0;  // names 1 .. made are there
    std::uint64_t sequence = 0;
    for (int life = 0; life < 6; ++life) {
      const std::uint64_t count = random.between(1, 60);
      for (std::uint64_t i = 0; i < count; ++i) {
        ++made;
        // A name has no slash, so this is refused. It is logged all the same.
        const auto answer = cluster->make(kSessionA, ++sequence, std::to_string(life) + "/" + std::to_string(made));
        REQUIRE(answer.meta.code == ErrorCode::InvalidArgument);
        REQUIRE(cluster->make(kSessionA, ++sequence, std::to_string(made)).ok());
      }
      if (random.one_in(2)) cluster->world().run_for(Duration(random.below(60'000'000)));
      random.one_in(2) ? cluster->cut_server_power() : cluster->kill_server();
      REQUIRE(cluster->start_server().ok());
      std::uint64_t found = 0;
      while (cluster->lookup(kSessionA, std::to_string(found + 1)).ok()) ++found;
      REQUIRE(found == made);
      (void)cluster->renew(kSessionA);
    }
  }
}

TEST_CASE("a clean stop leaves nothing to replay", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  for (std::uint64_t i = 1; i <= 20; ++i) REQUIRE(cluster->make(kSessionA, i, std::to_string(i)).ok());
  const Time begun = cluster->world().now();
  sim::run(cluster->world(), cluster->server().stop());
  CHECK(cluster->world().now() - begun < 2s);
  cluster->cut_server_power();
  REQUIRE(cluster->start_server().ok());
  for (std::uint64_t i = 1; i <= 20; ++i) CHECK(cluster->lookup(kSessionA, std::to_string(i)).ok());
}

TEST_CASE("a store that is ahead of the log is refused with a sentence", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  for (std::uint64_t i = 1; i <= 200; ++i) REQUIRE(cluster->make(kSessionA, i, std::to_string(i)).ok());
  sim::run(cluster->world(), cluster->server().stop());
  cluster->kill_server();
  for (const std::string& name : cluster->meta().disk().file_names()) {
    if (name.starts_with("log/segment-")) REQUIRE(cluster->meta().disk().remove_now(name).ok());
  }
  const Result<void> started = cluster->start_server();
  CHECK(started.code() == ErrorCode::Corruption);
  CHECK(started.error().message.find("the command log ends at 0") != std::string::npos);
}

TEST_CASE("a damaged store stops the server with its reason", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  cluster->meta().kv().corrupt("state");
  CHECK(cluster->lookup(kSessionA, "a").meta.code == ErrorCode::Corruption);
  const Error why = sim::run(cluster->world(), cluster->server().failed());
  CHECK(why.message.find("damaged") != std::string::npos);
  CHECK(cluster->lookup(kSessionA, "a").meta.code == ErrorCode::Unavailable);
}

TEST_CASE("a disk that cannot sync stops the server before anything more is promised", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  cluster->meta().disk().set_fault([](sim::DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (operation == sim::DiskOperation::Sync) return Error{ErrorCode::Io, "the disk is broken"};
    return std::nullopt;
  });
  CHECK_FALSE(cluster->make(kSessionA, 1, "a").ok());
  const Error why = sim::run(cluster->world(), cluster->server().failed());
  CHECK(why.message.find("the disk is broken") != std::string::npos);
  CHECK(cluster->make(kSessionA, 2, "b").meta.code == ErrorCode::Unavailable);
}

TEST_CASE("a full disk refuses changes and answers reads", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  cluster->meta().disk().set_fault([](sim::DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (operation == sim::DiskOperation::Preallocate) return Error{ErrorCode::NoSpace, "no space left"};
    return std::nullopt;
  });
  std::uint64_t sequence = 1;
  while (cluster->make(kSessionA, sequence, std::to_string(sequence)).ok()) ++sequence;
  CHECK(cluster->make(kSessionA, sequence, std::to_string(sequence)).meta.code == ErrorCode::NoSpace);
  CHECK(cluster->lookup(kSessionA, "1").ok());
  cluster->meta().disk().set_fault({});
  CHECK(cluster->make(kSessionA, sequence, std::to_string(sequence)).ok());
}

TEST_CASE("a disk that only the sync finds full refuses the later changes, and answers reads", "[recovery]") {
  const auto cluster = mounted_cluster();
  REQUIRE(cluster);
  cluster->live(kSessionA, 2s);
  cluster->meta().disk().set_fault([](sim::DiskOperation operation, const std::string& name) -> std::optional<Error> {
    if (operation == sim::DiskOperation::Sync && name.starts_with("log/"))
      return Error{ErrorCode::NoSpace, "no space left"};
    return std::nullopt;
  });
  protocol::MakeRequest request;
  request.call = {.session = kSessionA, .sequence = 1, .answered_below = 0};
  request.parent = kRootInode;
  request.name = "logged";
  request.mode = 0100644;
  const auto first = cluster->begin(request);
  cluster->world().run_for(100ms);
  const auto repeated = cluster->begin(request);
  CHECK(cluster->make(kSessionA, 2, "refused").meta.code == ErrorCode::NoSpace);
  CHECK(cluster->lookup(kSessionA, "logged").meta.code == ErrorCode::NotFound);
  cluster->live(kSessionA, 2s);
  // This change is in the log and is going to happen, so no attempt of it may be refused.
  REQUIRE_FALSE((first->has_value() || repeated->has_value()));

  cluster->meta().disk().set_fault({});
  REQUIRE(cluster->world().run_until([&] { return first->has_value() && repeated->has_value(); }, 5s));
  REQUIRE(((*first)->ok() && (*repeated)->ok()));
  CHECK((*repeated)->reply.inode == (*first)->reply.inode);
  CHECK(cluster->make(kSessionA, 3, "later").ok());
  cluster->cut_server_power();
  REQUIRE(cluster->start_server().ok());
  CHECK(cluster->lookup(kSessionA, "logged").ok());
  CHECK(cluster->lookup(kSessionA, "refused").meta.code == ErrorCode::NotFound);
}

TEST_CASE("a repeated call is not refused for space when its first attempt has filled the log", "[recovery]") {
  const auto cluster = small_cluster(1);
  REQUIRE(cluster);
  const auto is_sync_refused = std::make_shared<bool>(false);
  cluster->meta().disk().set_fault([is_sync_refused](sim::DiskOperation operation, const std::string& name) {
    const bool is_log_sync = operation == sim::DiskOperation::Sync && name.starts_with("log/");
    const bool is_refused = operation == sim::DiskOperation::Preallocate || (is_log_sync && *is_sync_refused);
    return is_refused ? std::optional(Error{ErrorCode::NoSpace, "no space left"}) : std::nullopt;
  });
  // Each round logs two entries. With one of these two beginnings, the log's last entry is a first attempt.
  std::uint64_t sequence = 1;
  if (GENERATE(false, true)) REQUIRE(cluster->make(kSessionA, sequence++, "999").ok());
  for (bool has_room = true; has_room; ++sequence) {
    protocol::MakeRequest request;
    request.call = {.session = kSessionA, .sequence = sequence, .answered_below = sequence};
    request.parent = kRootInode;
    request.name = std::to_string(100 + sequence);
    request.mode = 0100644;
    *is_sync_refused = true;
    const auto first = cluster->begin(request);
    cluster->world().run_for(100ms);
    const auto repeated = cluster->begin(request);
    cluster->world().run_for(100ms);
    *is_sync_refused = false;
    REQUIRE(cluster->world().run_until([&] { return first->has_value() && repeated->has_value(); }, 5s));
    REQUIRE((*repeated)->meta.code == (*first)->meta.code);
    has_room = (*first)->ok();
    cluster->live(kSessionA, 1s);
  }
  CHECK(sequence > 10);
  CHECK(cluster->make(kSessionA, sequence, "last").meta.code == ErrorCode::NoSpace);
}

}  // namespace mendfs::metaserver
