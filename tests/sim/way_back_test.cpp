// A restore of up-to-date metadata changes nothing, and neither does the way back from a wrong one
// (docs/decisions/0037-restore-gate.md). MENDFS_SEEDS=500 runs more histories, and MENDFS_SEED=7 that one alone.
#include <fmt/core.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdlib>
#include <string>
#include <utility>

#include "base/page_size.h"
#include "metaserver/group/restore.h"
#include "metaserver/log/log_format.h"
#include "metaserver/namespace/records/command.h"
#include "metaserver/raft/member_file.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"
#include "tests/members.h"
#include "tests/sim/cluster/census_audit.h"
#include "tests/sim/cluster/histories.h"
#include "tests/sim/undo_lab.h"

namespace mendfs::sim::way_back_test {

std::vector<std::uint64_t> seeds() {
  if (const char* only = std::getenv("MENDFS_SEED")) return {std::strtoull(only, nullptr, 10)};
  const char* first = std::getenv("MENDFS_FIRST_SEED");
  const char* count = std::getenv("MENDFS_SEEDS");
  std::vector<std::uint64_t> all(count == nullptr ? 40 : std::strtoull(count, nullptr, 10));
  for (std::size_t i = 0; i < all.size(); ++i) all[i] = i + (first == nullptr ? 1 : std::strtoull(first, nullptr, 10));
  return all;
}

/// Such as "700A 20. 3B", where a dot is a zero.
std::string in_short(const std::string& bytes) {
  std::string text;
  for (std::size_t at = 0; at < bytes.size();) {
    const bool is_base = bytes[at] >= 'a';
    std::size_t end = at;
    while (end < bytes.size() && (is_base ? bytes[end] >= 'a' : bytes[end] == bytes[at])) ++end;
    text += fmt::format("{}{} ", end - at, bytes[at] == '\0' ? '.' : bytes[at]);
    at = end;
  }
  return text;
}

/// In every third history, a restore compares only a few files at a time.
struct PageSizeOf {
  explicit PageSizeOf(std::uint64_t seed) : before(std::exchange(page_size_max, seed % 3 == 0 ? 3 : page_size_max)) {}
  PageSizeOf(const PageSizeOf&) = delete;
  ~PageSizeOf() { page_size_max = before; }
  std::uint64_t before;
};

/// Empty: none. specification/restore.md: "If its layers were merged, its mtime is the time of the restore."
std::string difference(const Picture& expected, const Picture& found) {
  std::string lines;
  for (const auto& [path, file] : expected) {
    const auto other = found.find(path);
    if (other == found.end())
      lines += path + " is gone\n";
    else if (other->second.bytes != file.bytes)
      lines += fmt::format("{} had {}and has {}\n", path, in_short(file.bytes), in_short(other->second.bytes));
    else if (other->second.borders != file.borders && file.shows_holes)
      lines += path + " has other holes\n";
    else if (other->second.mtime != file.mtime && other->second.top == file.top)
      lines += path + " has another mtime\n";
  }
  for (const auto& entry : found)
    if (!expected.contains(entry.first)) lines += entry.first + " has come\n";
  return lines;
}

const SeenFile* with_inode(const Picture& picture, InodeNumber inode) {
  for (const auto& [path, file] : picture)
    if (file.inode == inode && !path.starts_with("/.snap/")) return &file;
  return nullptr;
}

Task<void> accept_old_metadata(Env* env, Address address) {
  (void)co_await rpc::call(env->network, std::move(address), "ring.accept_old_metadata", {}, env->loop.now() + 20s);
}

struct Restores : Histories {
  void live_for(SimRandom& random, std::uint64_t steps) {
    for (std::uint64_t i = 0; i < steps; ++i) {
      if (random.one_in(30)) migrate_all(is_large = !is_large);
      live(random);
    }
  }
  /// Answers the checkpoint from before.
  std::string go_to(const std::string& checkpoint) {
    std::string saved = ask_for(checkpoint);
    restart();
    return saved;
  }
  /// The same, but the metaserver is killed when it has got so many messages.
  std::string go_to(const std::string& checkpoint, std::uint64_t message_count) {
    std::string saved = ask_for(checkpoint);
    story += fmt::format("killed after {} messages; ", message_count);
    cluster.start(cluster.meta());
    world.network().set_delivery_hook([&](ProcessId, ProcessId to) {
      if (to == cluster.meta().id() && message_count > 0 && --message_count == 0) cluster.meta().kill();
    });
    REQUIRE(world.run_until([&] { return message_count == 0 || cluster.meta_host()->serving(); }, 200s));
    world.network().set_delivery_hook({});
    restart();
    return saved;
  }
  std::string ask_for(const std::string& checkpoint) {
    story += "RESTORE; ";
    run(world, filesystem->unmount(world.now() + 5s));
    std::string saved = *ask("checkpoint.restore", {rpc::Value(checkpoint)}).get<std::string>();
    REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + saved).ok());
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    return saved;
  }
  /// `wish`: as in group/restore.h.
  void restore_by_hand(const std::string& wish) {
    story += fmt::format("RESTORE {}; ", wish);
    run(world, filesystem->unmount(world.now() + 5s));
    world.run_for(2s);
    cluster.meta().kill();
    cluster.meta().disk().put("restore", wish);
    restart();
  }
  void rebuild(Slot slot) {
    story += "rebuild; ";
    cluster.data(slot).kill();
    cluster.data(slot).wipe();
    cluster.start_all();
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  }
  void census() {
    story += "census; ";
    REQUIRE(run(world, take_census(cluster.new_client().env(), cluster)) == "");
  }
  /// Takes a census, and answers the bytes of each.
  std::vector<std::string> find_orphans() {
    census();
    std::vector<std::string> orphans;
    for (const auto& [path, file] : picture())
      if (path.find("/lost+found/") != std::string::npos) orphans.push_back(file.bytes);
    return orphans;
  }
  bool is_refused(const std::string& checkpoint) {
    return attempt_call("checkpoint.restore", {rpc::Value(checkpoint)}).code() == ErrorCode::Refused;
  }
  void restart() {
    cluster.start(cluster.meta());
    REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 200s));
    filesystem = mount(cluster.new_client());
  }
  bool accept() { return *ask("checkpoint.accept", {}).get<bool>(); }
  rpc::Struct held() { return *ask("checkpoint.held", {}).get<rpc::Struct>(); }
  void put(const std::string& name, const std::string& bytes) {
    REQUIRE(run(world, make_path(*filesystem, "/" + name, S_IFREG | 0644, bytes)).ok());
  }
  void overwrite(const std::string& name, const std::string& bytes) {
    REQUIRE(run(world, overwrite_path(*filesystem, "/" + name, bytes)).ok());
  }
  Result<rpc::Value> attempt_call(const std::string& method, std::vector<rpc::Value> parameters = {}) {
    return run(world, rpc::call(cluster.new_client().env().network, cluster.meta_address(), method,
                                std::move(parameters), world.now() + 20s));
  }
  /// As a directory from a backup: nobody asks for a restore.
  void start_with_old_directory(const std::string& checkpoint) {
    run(world, filesystem->unmount(world.now() + 5s));
    ask("checkpoint.restore", {rpc::Value(checkpoint)});
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).kill();
    cluster.start(cluster.meta());
    world.run_for(2s);
    cluster.meta().kill();
    REQUIRE(cluster.meta().disk().remove_now("restore").ok());
  }

  bool is_large = false;
};

TEST_CASE("the restore of up-to-date metadata changes nothing, after any history", "[way_back]") {
  for (const std::uint64_t seed : seeds()) {
    const PageSizeOf page_size_of_seed(seed);
    SimRandom random(seed);
    Restores files;
    if (random.one_in(2)) files.keep_trash(24h);
    for (int round = 0; round < 2; ++round) {
      files.live_for(random, random.between(5, 25));
      // A file that the checkpoint has as open gets a new mtime once its mount is gone.
      files.world.run_for(2 * timing::kUnmarkAfter);
      const Picture before = files.picture();
      // The last one is what `mend meta recover` asks for.
      if (const std::uint64_t way = random.below(4); way < 2)
        files.go_to(files.make_checkpoint());
      else
        files.restore_by_hand(way == 2 ? "-" : "recover");
      INFO("seed " << seed << ": " << files.story);
      REQUIRE(difference(before, files.picture()) == "");
      if (random.one_in(2)) {
        files.story += "ACCEPT; ";
        REQUIRE(files.accept());
      }
      files.world.run_for(20s);
      REQUIRE(difference(before, files.picture()) == "");
    }
  }
}

/// Its snapshots are as they were, and its files have their newest bytes.
void check_old_checkpoint(const Picture& then, const Picture& newest, const Picture& found) {
  for (const auto& [path, file] : then) {
    INFO(path);
    const bool is_frozen = path.starts_with("/.snap/");
    const SeenFile* expected = is_frozen ? (newest.contains(path) ? &file : nullptr) : with_inode(newest, file.inode);
    if (expected == nullptr) continue;
    REQUIRE(found.contains(path));
    const std::string& bytes = found.at(path).bytes;
    REQUIRE(in_short(bytes) == in_short(expected->bytes));
    REQUIRE((bytes == expected->bytes));
  }
}

TEST_CASE("the way back from an old checkpoint changes nothing, after any history", "[way_back]") {
  for (const std::uint64_t seed : seeds()) {
    const PageSizeOf page_size_of_seed(seed);
    SimRandom random(seed);
    Restores files;
    if (random.one_in(2)) files.keep_trash(24h);
    files.live_for(random, random.between(5, 20));
    const Picture then = files.picture();
    const std::string wrong = files.make_checkpoint();
    files.story += "CHECKPOINT; ";
    files.live_for(random, random.between(3, 20));
    Picture expected = files.picture();
    const std::string saved = files.go_to(wrong, random.between(15, 70));
    const Picture restored = files.picture();
    {
      INFO("seed " << seed << ": " << files.story);
      check_old_checkpoint(then, expected, restored);
    }
    // People work on, and what they write stays. What they delete comes back.
    std::map<InodeNumber, std::string> written;
    for (std::uint64_t steps = random.below(10); steps > 0; --steps) {
      files.live(random);
      for (const auto& [path, file] : restored) {
        if (path.starts_with("/.snap/")) continue;
        const SeenFile now = files.look_at(file.inode);
        if (now.mtime != file.mtime) written[file.inode] = now.bytes;
      }
    }
    if (random.one_in(4)) files.rebuild(static_cast<Slot>(random.below(3)));
    if (random.one_in(4)) files.census();
    files.world.run_for(30s);
    files.go_to(saved, random.between(15, 70));
    INFO("seed " << seed << ": " << files.story);
    const Picture found = files.picture();
    for (auto& [path, file] : expected) {
      if (path.starts_with("/.snap/") || !written.contains(file.inode) || !found.contains(path)) continue;
      INFO(path);
      file = found.at(path);
      REQUIRE(in_short(file.bytes) == in_short(written.at(file.inode)));
    }
    REQUIRE(difference(expected, found) == "");
    REQUIRE(files.accept());
    files.world.run_for(30s);
    files.census();
    Picture later = files.picture();
    std::erase_if(later, [](const auto& entry) { return entry.first.find("/lost+found/") != std::string::npos; });
    REQUIRE(difference(found, later) == "");
  }
}

TEST_CASE("a picture that differs is found to differ", "[way_back]") {
  const Picture one{{"/a", {1, "AA", {0, 2}, 5}}};
  CHECK(difference(one, one).empty());
  CHECK(difference(one, {}) == "/a is gone\n");
  CHECK(difference({}, one) == "/a has come\n");
  CHECK(difference(one, {{"/a", {1, "AB", {0, 2}, 5}}}) == "/a had 2A and has 1A 1B \n");
  CHECK(difference(one, {{"/a", {1, "AA", {2}, 5}}}) == "/a has other holes\n");
  CHECK(difference(one, {{"/a", {1, "AA", {0, 2}, 6}}}) == "/a has another mtime\n");
}

TEST_CASE_METHOD(Restores, "a restore keeps a clone that was overwritten", "[way_back]") {
  clone("base", "b");
  std::string expected = "new";
  SECTION("beside its source") { overwrite("b", "new"); }
  SECTION("whose source is deleted") {
    overwrite("b", "new");
    remove("base");
  }
  SECTION("in part") {
    truncate("b", 100);
    expected = base.substr(0, 100);
  }
  world.run_for(20s);
  const bool has_source = find("/base").ok();
  go_to(make_checkpoint());
  CHECK(accept());
  world.run_for(20s);
  CHECK(content("b") == expected);
  if (has_source) CHECK(content("base") == base);
}

TEST_CASE_METHOD(Restores, "a restore keeps the zeros that a truncate has added", "[way_back]") {
  const bool is_frozen = GENERATE(false, true);
  if (is_frozen) REQUIRE(take("monday"));
  const std::string checkpoint = make_checkpoint();
  std::string expected = base;
  const auto resize = [&](std::uint64_t size) {
    truncate("base", size);
    expected.resize(size);
    world.run_for(3s);
  };
  resize(3 * kSize);
  SECTION("and nothing else") {}
  SECTION("but not those that a later one has taken") { resize(2 * kSize); }
  SECTION("a moment before the restore") {
    truncate("base", 4 * kSize);
    expected.resize(4 * kSize);
  }
  SECTION("of a file that was migrated since") { migrate(); }
  SECTION("on dataservers that were all rebuilt") {
    for (Slot slot = 0; slot < 3; ++slot) rebuild(slot);
  }
  go_to(checkpoint);
  CHECK(in_short(content("base")) == in_short(expected));
  if (is_frozen) CHECK(frozen("monday/base") == base);
}

TEST_CASE_METHOD(Restores, "a write beyond the end that failed for space adds no zeros in a restore", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  const InodeNumber inode = run(world, filesystem->lookup(kRootInode, "base"))->inode;
  client::OpenFlags flags;
  flags.write = true;
  const Result<client::Opened> opened = run(world, filesystem->open(inode, flags));
  REQUIRE(opened.ok());
  // The primary stores the block, and the other replica has no space for it.
  const std::uint64_t offset = 3 * kSize + 7;
  const Range range = range_of(offset / kBlockSizeDefault, opened->attributes.layout);
  SimDisk& full = cluster.data(cluster.complete_holders().at(range).back()).disk();
  full.set_fault([](DiskOperation operation, const std::string&) -> std::optional<Error> {
    if (operation != DiskOperation::Write) return std::nullopt;
    return Error{ErrorCode::NoSpace, "no space left on device"};
  });
  const std::string bytes(100, 'X');
  const Buffer buffer = Buffer::copy_of(bytes_of(bytes));
  REQUIRE(run(world, filesystem->write(opened->handle, client::prepare_write(offset, buffer, kBlockSizeDefault))).ok());
  REQUIRE(run(world, filesystem->fsync(opened->handle, false)).code() == ErrorCode::NoSpace);
  filesystem->release(opened->handle);
  full.set_fault({});
  world.run_for(10s);
  const std::string before = content("base");
  go_to(checkpoint);
  CHECK(in_short(content("base")) == in_short(before));
}

TEST_CASE_METHOD(Restores, "a restore waits until the dataservers have heard of the last truncate", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  // They are told once a second.
  world.run_for(3s + GENERATE(0ms, 250ms, 500ms, 750ms));
  truncate("base", 2 * kSize);
  go_to(checkpoint);
  CHECK(in_short(content("base")) == in_short(base + std::string(kSize, '\0')));
}

TEST_CASE_METHOD(Restores, "a restore that is interrupted again and again gives each file its size", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  change("base", kSize, "more");
  clone("base", "copy");
  world.run_for(3s);
  ask_for(checkpoint);
  for (Duration life = 1ms; life < 10s; life += life / 16) {
    cluster.start(cluster.meta());
    if (world.run_until([&] { return cluster.meta_host()->serving(); }, life)) break;
    cluster.meta().kill();
  }
  cluster.meta().kill();
  restart();
  CHECK(content("base") == base + "more");
}

TEST_CASE_METHOD(Restores, "a file that was made between two restores is among the orphans", "[way_back]") {
  const std::string saved = go_to(make_checkpoint());
  put("between", "new bytes");
  go_to(saved);
  CHECK(accept());
  CHECK(std::ranges::count(find_orphans(), "new bytes") == 1);
}

TEST_CASE_METHOD(Restores, "an accepted way back gives up the checkpoints of the wrong way", "[way_back]") {
  const std::string wrong = make_checkpoint();
  for (int i = 0; i < 40; ++i) put(std::to_string(i), "its log gets longer than that of the wrong way");
  const std::string between = go_to(go_to(wrong));
  CHECK(accept());
  CHECK(is_refused(between));
}

TEST_CASE_METHOD(Restores, "after a restore by hand, the newest checkpoint is the way back", "[way_back]") {
  const std::string wrong = make_checkpoint();
  put("later", "bytes");
  const std::string newest = make_checkpoint();
  restore_by_hand(GENERATE("", "\xEF\xBB\xBF") + wrong + "\r\n");
  for (int i = 0; i < 30; ++i) make_checkpoint();
  CHECK(rpc::text(rpc::structs(held(), "saved").at(0), "name") == newest);
  go_to(newest);
  CHECK(content("later") == "bytes");
}

TEST_CASE_METHOD(Restores, "a drain takes along what the way back needs", "[way_back]") {
  const std::string wrong = make_checkpoint();
  put("later", base);
  REQUIRE(take("tuesday"));
  change("base", 0, "newer");
  const Picture expected = picture();
  const std::string saved = go_to(wrong);
  human.add();
  REQUIRE(world.run_until([&] { return !human.is_busy() && cluster.healthy(); }, 120s));
  human.drain(0);
  REQUIRE(world.run_until([&] { return !human.is_busy() && human.switch_off_left() && cluster.is_retired(0); }, 300s));
  go_to(saved);
  CHECK(difference(expected, picture()) == "");
}

TEST_CASE("a member of a group does not start with a wish to restore in place", "[way_back]") {
  SimWorld world(1);
  Cluster cluster(world, 3, 3);
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.meta_host(0)->serving(); }, 60s));
  world.run_for(5s);
  cluster.meta(1).kill();
  cluster.meta(1).disk().put("restore", "-");
  cluster.start(cluster.meta(1));
  REQUIRE(world.run_until([&] { return !cluster.meta_host(1)->ended().empty(); }, 60s));
  CHECK_THAT(cluster.meta_host(1)->ended(), Catch::Contains("mend meta remove"));
}

TEST_CASE_METHOD(Restores, "a write between two restores changes no snapshot", "[way_back]") {
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  const std::string saved = go_to(wrong);
  change("base", 10, "between");
  go_to(saved);
  CHECK(frozen("tuesday/base") == base);
  CHECK(content("base") == with(base, 10, "between"));
}

TEST_CASE_METHOD(Restores, "nor does a write to a file that only the snapshot has by now", "[way_back]") {
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  remove("base");
  world.run_for(20s);
  const std::string saved = go_to(wrong);
  change("base", 10, "between");
  go_to(saved);
  CHECK(frozen("tuesday/base") == base);
}

// specification/restore.md: "what was written in between to a file that now only a snapshot has" becomes an orphan.
TEST_CASE_METHOD(Restores, "the way back leaves an orphan of a write to a file that only a snapshot has",
                 "[way_back]") {
  const bool is_deleted = GENERATE(false, true);
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  if (is_deleted) remove("base");
  world.run_for(20s);
  const std::string saved = go_to(wrong);
  const std::string between(kSize, 'B');
  change("base", 0, between);
  go_to(saved);
  CHECK(accept());
  CHECK(find_orphans() == std::vector<std::string>(is_deleted ? 1 : 0, between));
  CHECK(frozen("tuesday/base") == base);
  if (!is_deleted) CHECK(content("base") == between);
}

TEST_CASE_METHOD(Restores, "a snapshot outlives the orphan that a wrong restore has left", "[way_back]") {
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  if (GENERATE(true, false)) clone("base", "copy");
  remove("base");
  world.run_for(20s);
  const std::string saved = go_to(wrong);
  change("base", 10, "between");
  const InodeNumber orphan = attributes("base").data();
  go_to(saved);
  CHECK(accept());
  census();
  ask_folder(folder_request(folder_op::EmptyTrash{}, "/lost+found"));
  REQUIRE(world.run_until([&] { return !stored().contains(orphan); }, 120s));
  go_to(make_checkpoint());
  CHECK(frozen("tuesday/base") == base);
}

TEST_CASE("a restore and its way back keep the truncates that no dataserver has recorded", "[way_back]") {
  const int truncate_count = GENERATE(1, 2);
  const std::string shared_with = GENERATE("nothing", "a snapshot", "a clone", "a version");
  const bool appends = GENERATE(false, true);
  CAPTURE(truncate_count, shared_with, appends);
  Restores files;
  const std::string wrong = files.make_checkpoint();
  if (shared_with == "a snapshot") REQUIRE(files.take("monday"));
  if (shared_with == "a clone") files.clone("base", "copy");
  if (shared_with == "a version") files.keep_trash(24h);
  files.world.run_for(20s);
  for (Slot slot = 0; slot < 3; ++slot) files.cluster.data(slot).kill();
  std::string expected = files.base;
  for (int i = 0; i < truncate_count; ++i) {
    expected.resize(shared_with == "a version" ? 0 : expected.size() / 2);
    files.truncate("base", expected.size());
  }
  const std::string saved = files.ask_for(wrong);
  for (Slot slot = 0; slot < 3; ++slot) files.cluster.start(files.cluster.data(slot));
  files.restart();
  CHECK(in_short(files.content("base")) == in_short(expected));
  files.sync_and_close(*files.filesystem, files.open(*files.filesystem, "base", true));
  if (appends) {
    files.change("base", expected.size(), "MORE");
    expected += "MORE";
  }
  files.go_to(saved);
  CHECK(files.content("base") == expected);
  if (shared_with == "a snapshot") CHECK(files.frozen("monday/base") == files.base);
  if (shared_with == "a clone") CHECK(files.content("copy") == files.base);
}

/// Returns where the first TakePlace ends in this segment of the log, or 0.
std::size_t end_of_take_place(const std::string& segment) {
  using namespace metaserver;
  const Result<LogSegmentHeader> header = decode_log_segment_header(bytes_of(segment));
  if (!header.ok()) return 0;
  std::size_t end = kLogHeaderSize;
  while (const std::optional<LogFrame> frame = decode_log_frame(bytes_of(segment).subspan(end), header->salt)) {
    const raft::Entry entry = raft::decode_entry(segment.substr(end + kLogFrameSize, frame->size)).value();
    const Result<Command> command = decode_command(entry.bytes);
    end += log_frame_span(frame->size);
    if (command.ok() && std::holds_alternative<TakePlace>(command->body)) return end;
  }
  return 0;
}

/// Starts the metaserver. A power cut then takes all that it has logged behind its first TakePlace.
void tear_log_behind_take_place(Restores& files) {
  SimProcess& meta = files.cluster.meta();
  files.cluster.start(meta);
  std::string name;
  const auto is_logged = [&] {
    for (const std::string& file : meta.disk().file_names())
      if (file.starts_with("log/segment-")) name = file;
    return end_of_take_place(meta.disk().content(name).value_or("")) > 0;
  };
  REQUIRE(files.world.run_until(is_logged, 200s));
  meta.kill();
  std::string segment = meta.disk().content(name).value();
  std::fill(segment.begin() + static_cast<std::ptrdiff_t>(end_of_take_place(segment)), segment.end(), '\0');
  meta.disk().put(name, segment);
}

TEST_CASE("a top that a restore has told keeps its layers in the next restore", "[way_back]") {
  Restores files;
  const std::string checkpoint = files.make_checkpoint();
  files.overwrite("base", files.base);
  files.clone("base", "copy");
  files.world.run_for(20s);
  for (Slot slot = 0; slot < 3; ++slot) files.cluster.data(slot).kill();
  files.truncate("base", 1000);
  files.ask_for(checkpoint);
  for (Slot slot = 0; slot < 3; ++slot) files.cluster.start(files.cluster.data(slot));
  if (GENERATE(false, true)) tear_log_behind_take_place(files);
  files.restart();
  CHECK(files.content("base") == files.base.substr(0, 1000));
  files.world.run_for(5s);
  const InodeNumber inode = files.attributes("base").inode;
  for (Slot slot = 0; slot < 3; ++slot) CHECK(files.cluster.store(slot)->cuts(inode)->newest.value().cuts.number() > 0);
  CHECK(files.accept());
  files.go_to(checkpoint);
  CHECK(files.content("base") == files.base.substr(0, 1000));
}

TEST_CASE_METHOD(Restores, "a truncate that only the saved checkpoint knew outlives the next restore", "[way_back]") {
  const std::size_t size = GENERATE(std::size_t{1000}, std::size_t{kSize});
  const std::string checkpoint = make_checkpoint();
  truncate("base", 2 * kSize);
  world.run_for(5s);
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  truncate("base", size);
  ask_for(checkpoint);
  for (Slot slot = 0; slot < 3; ++slot) cluster.start(cluster.data(slot));
  restart();
  CHECK(in_short(content("base")) == in_short(base.substr(0, size)));
  CHECK(accept());
  world.run_for(5s);
  go_to(GENERATE(false, true) ? checkpoint : make_checkpoint());
  CHECK(in_short(content("base")) == in_short(base.substr(0, size)));
}

TEST_CASE_METHOD(Restores, "a truncate that a restore repeats includes the later writes", "[way_back]") {
  const InodeNumber inode = attributes("base").inode;
  const std::string checkpoint = make_checkpoint();
  for (Slot slot = 0; slot < 3; ++slot) world.network().block(cluster.meta().id(), cluster.data(slot).id());
  truncate("base", kSize + 100);
  change("base", kSize + 100, "end");
  const std::string saved = ask_for(checkpoint);
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  world.network().heal_all();
  for (Slot slot = 0; slot < 3; ++slot) cluster.start(cluster.data(slot));
  restart();
  world.run_for(5s);
  // The way back believes this size, also if a power cut has taken the write.
  CHECK(cluster.store(0)->cuts(inode)->truncate.value().size == kSize + 103);
  go_to(saved);
  CHECK(in_short(content("base")) == in_short(base + std::string(100, '\0') + "end"));
}

TEST_CASE_METHOD(Restores, "a restore does not repeat a truncate that some dataserver has recorded", "[way_back]") {
  const InodeNumber inode = attributes("base").inode;
  const std::string checkpoint = make_checkpoint();
  cluster.data(1).kill();
  truncate("base", 1000);
  world.run_for(5s);
  const protocol::Truncate recorded = cluster.store(0)->cuts(inode)->truncate.value();
  ask_for(checkpoint);
  cluster.start(cluster.data(1));
  restart();
  world.run_for(5s);
  CHECK(cluster.store(0)->cuts(inode)->truncate == recorded);
}

TEST_CASE_METHOD(Restores, "a restore waits for space to open the saved checkpoint", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  truncate("base", 1000);
  const std::string saved = metaserver::checkpoint_path(ask_for(checkpoint));
  for (Slot slot = 0; slot < 3; ++slot) cluster.start(cluster.data(slot));
  cluster.meta().kv().corrupt(saved, ErrorCode::NoSpace);
  cluster.start(cluster.meta());
  world.run_for(60s);
  CHECK_FALSE(cluster.meta_host()->serving());
  CHECK(cluster.meta_host()->ended() == "");
  cluster.meta().kill();
  SimKvFactory::Copy stores = cluster.meta().kv().copy();
  stores.at(saved).failure.reset();
  cluster.meta().kv().put_back(stores);
  restart();
  CHECK(in_short(content("base")) == in_short(base.substr(0, 1000)));
}

TEST_CASE_METHOD(Restores, "a long restore keeps what lies behind a new hole of an open file", "[way_back]") {
  const client::HandleId handle = open(*filesystem, "base", true);
  const std::string checkpoint = make_checkpoint();
  write_at(*filesystem, handle, base.size() + 8 * kBlock, "end");
  sync_and_close(*filesystem, handle);
  // The restore waits for space, and meanwhile the lease of the writer that the checkpoint knows ends.
  const std::string saved = metaserver::checkpoint_path(ask_for(checkpoint));
  cluster.meta().kv().corrupt(saved, ErrorCode::NoSpace);
  cluster.start(cluster.meta());
  world.run_for(60s);
  cluster.meta().kill();
  SimKvFactory::Copy stores = cluster.meta().kv().copy();
  stores.at(saved).failure.reset();
  cluster.meta().kv().put_back(stores);
  restart();
  world.run_for(20s);
  CHECK(in_short(content("base")) == in_short(base + std::string(8 * kBlock, '\0') + "end"));
}

/// A dead writer has left bytes beyond the end of "base".
struct Strays : Restores {
  Strays() {
    SimProcess& machine = cluster.new_client();
    const auto writer = mount(machine);
    const client::HandleId handle = open(*writer, "base", true);
    world.network().block_both_ways(machine.id(), cluster.meta().id());
    write_at(*writer, handle, kSize + 20 * kBlock, "STRAY");
    world.run_for(40s);
    REQUIRE((attributes("base").mode & protocol::kHasStrays) != 0);
  }
};

TEST_CASE_METHOD(Strays, "a restore tells later writes from what a dead writer has left", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  const std::uint64_t gap = GENERATE(0U, 2U, 40U) * kBlock;
  change("base", kSize + gap, "END");
  const std::string expected = content("base");
  REQUIRE(expected.size() == kSize + gap + 3);
  restore_by_hand(checkpoint);
  CHECK(in_short(content("base")) == in_short(expected));
}

TEST_CASE_METHOD(Strays, "the way back does not shorten a file with strays", "[way_back]") {
  const InodeNumber inode = attributes("base").inode;
  const std::string wrong = make_checkpoint();
  // The dataservers hear of neither size. The newest checkpoint has the first, and a copy of the directory the second.
  for (Slot slot = 0; slot < 3; ++slot) world.network().block(cluster.meta().id(), cluster.data(slot).id());
  change("base", kSize, "ONE");
  make_checkpoint();
  change("base", kSize + 3 + 4 * kBlock, "TWO");
  run(world, filesystem->unmount(world.now() + 5s));
  cluster.meta().kill();
  const SimProcess::Backup copy = cluster.meta().back_up();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  world.network().heal_all();
  for (Slot slot = 0; slot < 3; ++slot) cluster.start(cluster.data(slot));

  // The wrong restore tells the first size, which then looks newer than the second.
  cluster.meta().disk().put("restore", wrong);
  restart();
  world.run_for(5s);
  REQUIRE(cluster.store(0)->cuts(inode)->truncate.value().size == kSize + 3);

  run(world, filesystem->unmount(world.now() + 5s));
  cluster.meta().kill();
  cluster.meta().put_back(copy);
  cluster.meta().disk().put("restore", "-");
  restart();
  CHECK(in_short(content("base")) == in_short(base + "ONE" + std::string(4 * kBlock, '\0') + "TWO"));
}

TEST_CASE_METHOD(Restores, "a checkpoint that was given up truncates nothing", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  put("later", "bytes");
  world.run_for(20s);
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  truncate("later", 0);
  ask_for(checkpoint);
  for (Slot slot = 0; slot < 3; ++slot) cluster.start(cluster.data(slot));
  restart();
  CHECK(accept());
  census();
  const Picture before = picture();
  REQUIRE(std::ranges::any_of(before, [](const auto& entry) { return entry.second.bytes == "bytes"; }));
  restore_by_hand("-");
  CHECK(difference(before, picture()) == "");
}

TEST_CASE_METHOD(Restores, "a restore goes on if the saved checkpoint cannot be read", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  ask_for(checkpoint);
  cluster.meta().disk().put("way-back", "20200101-000000\n");
  restart();
  CHECK(cluster.meta().log().contains("the checkpoint 20200101-000000 cannot be read"));
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(Restores, "a restore tells an empty top if the dataservers know one of a wrong restore",
                 "[way_back]") {
  const std::string saved = go_to(make_checkpoint());
  change("base", 10, "between");
  go_to(saved);
  clone("base", "copy");
  const protocol::Attributes file = attributes("base");
  go_to(make_checkpoint());
  world.run_for(5s);
  CHECK(cluster.store(0)->cuts(file.inode)->newest.value().inode == file.data());
  CHECK(content("base") == with(base, 10, "between"));
}

TEST_CASE("the layers that a restore has learnt are merged, also below a file that nobody writes", "[way_back]") {
  Restores files;
  const std::string checkpoint = files.make_checkpoint();
  REQUIRE(files.take("monday"));
  files.change("base", 10, "between");
  REQUIRE(files.take("tuesday"));
  // This seals the second layer, and leaves the file without a top that the dataservers know.
  files.clone("base", "clone");
  files.change("clone", 0, "other");
  files.go_to(checkpoint);
  REQUIRE(files.attributes("base").below.size() == 2);
  files.ask("checkpoint.accept", {});
  files.world.run_for(kSettlesWithin);
  CHECK(files.attributes("base").below.empty());
  CHECK(files.content("base") == Restores::with(files.base, 10, "between"));
}

TEST_CASE_METHOD(Restores, "a layer that no file needs after a restore stays for the way back", "[way_back]") {
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  const InodeNumber layer = attributes("base").data();
  const std::string saved = go_to(wrong);
  overwrite("base", "between");
  world.run_for(60s);
  CHECK(stored().contains(layer));
  go_to(saved);
  CHECK(frozen("tuesday/base") == base);
}

TEST_CASE_METHOD(Restores, "a mount that writes on through a restore changes no snapshot", "[way_back]") {
  const auto writer = mount(cluster.new_client());
  const client::HandleId handle = open(*writer, "base", true);
  const std::string wrong = make_checkpoint();
  REQUIRE(take("tuesday"));
  const std::string saved = go_to(wrong);
  write_at(*writer, handle, 0, "one");
  REQUIRE(run(world, writer->fsync(handle, false)).ok());
  world.run_for(15s);
  write_at(*writer, handle, 1000, "two");
  sync_and_close(*writer, handle);
  world.run_for(2s);
  const std::string expected = with(with(base, 0, "one"), 1000, "two");
  CHECK(content("base") == expected);
  go_to(saved);
  CHECK(frozen("tuesday/base") == base);
  CHECK(content("base") == expected);
}

TEST_CASE_METHOD(Restores, "a snapshot follows the bytes of a clone's source that was migrated", "[way_back]") {
  REQUIRE(take("monday"));
  const std::string checkpoint = make_checkpoint();
  clone("base", "copy");
  migrate();
  remove("copy");
  change("base", 0, "new");
  world.run_for(30s);
  go_to(checkpoint);
  CHECK(frozen("monday/base") == base);
  CHECK(content("base") == with(base, 0, "new"));
}

TEST_CASE("a file outlives the way back if it was cloned in between from a deleted one", "[way_back]") {
  Restores files;
  const std::string other = GENERATE(false, true) ? files.base + "more" : "other bytes";
  const std::string expected = files.base + std::string(2, '\0');
  files.put("deleted", other);
  files.truncate("base", expected.size());
  const std::string wrong = files.make_checkpoint();
  for (Slot slot = 0; slot < files.cluster.slot_count(); ++slot) files.cluster.data(slot).kill();
  files.remove("deleted");
  files.world.run_for(15s);
  const std::string saved = files.ask_for(wrong);
  for (Slot slot = 0; slot < files.cluster.slot_count(); ++slot) files.cluster.start(files.cluster.data(slot));
  files.restart();
  files.truncate("base", 0);
  const client::HandleId handle = files.open(*files.filesystem, "base", true);
  REQUIRE(files.clone_into("deleted", handle).ok());
  files.sync_and_close(*files.filesystem, handle);
  REQUIRE(files.content("base") == other);
  const protocol::Attributes in_between = files.attributes("base");
  files.world.run_for(3s);
  files.go_to(saved);
  CHECK(files.content("base") == expected);
  CHECK(files.accept());
  files.world.run_for(60s);
  for (Slot slot = 0; slot < files.cluster.slot_count(); ++slot)
    CHECK(files.cluster.store(slot)->cuts(in_between.inode)->newest.value().inode > in_between.data());
  files.go_to(files.make_checkpoint());
  CHECK(files.content("base") == expected);
}

TEST_CASE_METHOD(Restores, "the way back names a file that has lost copies in between", "[way_back]") {
  const std::string wrong = make_checkpoint();
  migrate_all(true);
  const std::string saved = go_to(wrong);
  migrate_all(false);
  REQUIRE(attributes("base").layout.copy_count == 2);
  go_to(saved);
  CHECK(cluster.meta().log().contains("its copies again copies=2 path=/base"));
  migrate_all(true);
  CHECK(attributes("base").layout.copy_count == 3);
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(Restores, "nobody waits for the size of a restored file whose ring has ended", "[way_back]") {
  migrate_all(true);
  const client::HandleId handle = make("late");
  write_at(*filesystem, handle, 0, "bytes");
  const Range range = range_at(0, attributes("late").layout.ring);
  const std::string checkpoint = make_checkpoint();
  sync_and_close(*filesystem, handle);
  remove("late");
  migrate_all(false);
  REQUIRE(world.run_until([&] { return cluster.lists().has_ended(range); }, 120s));
  go_to(checkpoint);
  world.run_for(40s);
  CHECK(rpc::number(*ask("ring.status", {}).get<rpc::Struct>(), "sizes_pending") == 0);
}

TEST_CASE_METHOD(Restores, "a checkpoint with a migration's copy does not free the file's later bytes", "[way_back]") {
  const auto inode_count = [&] { return rpc::number(*ask("ring.status", {}).get<rpc::Struct>(), "inodes"); };
  const std::uint64_t before = inode_count();
  const InodeNumber first = attributes("base").data();
  cluster.data(0).disk().set_latency(200ms, 200ms);
  human.set_redundancy(3, 2 * kBlock);
  for (int i = 0; i < 1000 && inode_count() == before; ++i) world.run_for(10ms);
  const std::string checkpoint = make_checkpoint();
  REQUIRE(inode_count() == before + 1);
  REQUIRE(attributes("base").data() == first);
  cluster.data(0).disk().set_latency(1ms, 1ms);
  migrate_all(true);
  migrate_all(false);
  migrate_all(true);
  go_to(checkpoint);
  REQUIRE(accept());
  world.run_for(120s);
  CHECK(content("base") == base);
}

TEST_CASE_METHOD(Restores, "a restore keeps an open file that has no name and no rights", "[way_back]") {
  const bool is_written = GENERATE(true, false);
  CAPTURE(is_written);
  put("clone", "");
  const std::unique_ptr<client::Filesystem> holder = mount(cluster.new_client());
  const client::HandleId handle = open(*holder, "base", is_written);
  protocol::SetAttributesRequest no_rights;
  no_rights.inode = attributes("base").inode;
  no_rights.mode = 0;
  REQUIRE(run(world, filesystem->set_attributes(no_rights)).ok());
  remove("base");
  std::string checkpoint = make_checkpoint();
  if (is_written) {
    checkpoint = go_to(checkpoint);
    world.run_for(5s);
    write_at(*holder, handle, 0, "new");
    REQUIRE(run(world, holder->fsync(handle, false)).ok());
    base = with(base, 0, "new");
  } else {
    const client::HandleId clone = open(*holder, "clone", true);
    REQUIRE(run(world, holder->clone(*holder->offer(handle), clone)).ok());
    sync_and_close(*holder, clone);
    world.run_for(5s);
  }
  go_to(checkpoint);
  REQUIRE(accept());
  world.run_for(30s);
  CHECK(content(no_rights.inode) == base);
  CHECK(read_all(*holder, handle) == base);
  holder->release(handle);
}

TEST_CASE_METHOD(Restores, "a restore finds a migrated file although its old dataserver was wiped", "[way_back]") {
  const auto finish = [&] { REQUIRE(world.run_until([&] { return !human.is_busy() && cluster.healthy(); }, 300s)); };
  const auto migrate_to = [&](std::uint32_t copies, std::uint32_t block_size) {
    human.set_redundancy(copies, block_size);
    finish();
    human.await_followers();
    finish();
  };
  migrate_to(1, kBlock);
  human.drain({1, 2});
  finish();
  migrate_to(1, 2 * kBlock);
  put("file", base);
  world.run_for(60s);
  std::string checkpoint = make_checkpoint();
  SECTION("nothing else has happened") {}
  SECTION("it was migrated before") { migrate_to(1, 4 * kBlock); }
  SECTION("it has got a layer") { clone("file", "copy"); }
  SECTION("its layers were merged") {
    clone("file", "copy");
    checkpoint = make_checkpoint();
    remove("copy");
    REQUIRE(is_merged("file"));
  }
  world.run_for(60s);
  human.add();
  finish();
  REQUIRE(holders("file", 0) == std::vector<Slot>{0});
  migrate_to(2, kBlock);
  world.run_for(120s);
  rebuild(0);
  go_to(checkpoint);
  CHECK(in_short(content("file")) == in_short(base));
}

// specification/restore.md: "If all dataservers of a file have lost their disks, nobody knows whether the file was
// migrated or merged either."
TEST_CASE_METHOD(Restores, "a migrated file counts as deleted if all its dataservers were wiped", "[way_back]") {
  migrate_all(true);
  const Range former = range_at(0, attributes("base").layout.ring);
  const std::string checkpoint = make_checkpoint();
  migrate_all(false);
  REQUIRE(world.run_until([&] { return cluster.lists().has_ended(former); }, 120s));
  const auto lose_disks = [&](Slot count) {
    const HolderTable table = cluster.lists();
    for (Slot slot = 0; slot < count; ++slot) {
      cluster.data(slot).kill();
      cluster.data(slot).wipe();
    }
    cluster.start_all();
    world.run_for(30s);
    // It is refused where a copy is left.
    for (const auto& [range, list] : table.lists())
      (void)attempt_call("ring.declare_lost", {rpc::Value(static_cast<std::uint32_t>(range))});
    REQUIRE(world.run_until([&] { return cluster.healthy(); }, 120s));
  };
  SECTION("and the log names it") {
    lose_disks(cluster.slot_count());
    go_to(checkpoint);
    CHECK(find("/base").code() == ErrorCode::NotFound);
    CHECK(cluster.meta().log().contains("its data is gone path=/base"));
  }
  SECTION("but not if one of them is left") {
    lose_disks(cluster.slot_count() - 1);
    go_to(checkpoint);
    CHECK(attributes("base").size == kSize);
  }
  SECTION("nor under a checkpoint from after the loss") {
    lose_disks(cluster.slot_count());
    go_to(make_checkpoint());
    CHECK(content("base") == kUnreadable);
  }
}

TEST_CASE_METHOD(Restores, "no checkpoint is restored over a recovery that has not ended", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  put("later", "bytes");
  cluster.meta().kill();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  cluster.meta().disk().put("restore", "recover");
  cluster.start(cluster.meta());
  world.run_for(2s);
  CHECK(is_refused(checkpoint));
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.healthy(); }));
  filesystem = mount(cluster.new_client());
  CHECK(content("later") == "bytes");
}

TEST_CASE_METHOD(Restores, "metadata that is still being compared with the data is saved before a restore",
                 "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  put("later", "bytes");
  cluster.meta().kill();
  for (Slot slot = 0; slot < 3; ++slot) cluster.data(slot).kill();
  cluster.meta().disk().put("restore", GENERATE("-", "accepted"));
  cluster.start(cluster.meta());
  world.run_for(2s);
  const std::string saved = *ask("checkpoint.restore", {rpc::Value(checkpoint)}).get<std::string>();
  REQUIRE_FALSE(saved.empty());
  REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + saved).ok());
  REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
  cluster.start_all();
  restart();
  restore(saved);
  CHECK(content("later") == "bytes");
}

TEST_CASE_METHOD(Restores, "the first way back stays when a restore is given up for another one", "[way_back]") {
  const std::string first = make_checkpoint();
  clone("base", "copy");
  const std::string second = make_checkpoint();
  overwrite("copy", "other bytes");
  put("later", "bytes");
  run(world, filesystem->unmount(world.now() + 5s));
  cluster.data(0).kill();
  std::vector<std::string> saved;
  for (const std::string& checkpoint : {first, second}) {
    saved.push_back(*ask("checkpoint.restore", {rpc::Value(checkpoint)}).get<std::string>());
    REQUIRE(cluster.meta().disk().make_directory("checkpoints/" + saved.back()).ok());
    REQUIRE(world.run_until([&] { return !cluster.meta_host()->ended().empty(); }, 60s));
    cluster.start(cluster.meta());
    world.run_for(2s);
  }
  cluster.start_all();
  restart();
  restore(saved[1]);
  world.run_for(60s);
  CHECK(content("base") == base);
  restore(saved[0]);
  REQUIRE(accept());
  world.run_for(60s);
  CHECK(content("base") == base);
  CHECK(content("copy") == "other bytes");
  CHECK(content("later") == "bytes");
}

TEST_CASE_METHOD(Restores, "a file that a snapshot has as empty stays so when its layers are merged", "[way_back]") {
  filesystem->release(make("gap"));
  SimProcess& machine = cluster.new_client();
  const auto writer = mount(machine);
  const client::HandleId handle = open(*writer, "gap", true);
  world.network().block(machine.id(), cluster.meta().id());
  write_at(*writer, handle, 4096, std::string(512, 'x'));
  world.run_for(2s);
  REQUIRE((take("first") && take("second")));
  world.network().heal_all();
  sync_and_close(*writer, handle);
  const auto size = [&] { return run(world, find_path(*filesystem, "/.snap/second/gap"))->size; };
  REQUIRE(size() == 0);
  const std::string checkpoint = make_checkpoint();
  drop("first");
  world.run_for(60s);
  const std::string saved = go_to(checkpoint);
  CHECK(size() == 0);
  go_to(saved);
  CHECK(size() == 0);
}

TEST_CASE_METHOD(Restores, "a restore may be interrupted between any two of its changes", "[way_back]") {
  const bool is_cut_since = GENERATE(false, true);
  const std::uint64_t message_count = GENERATE(range(10u, 60u, 2u));
  truncate("base", 1000);
  change("base", 1000, base.substr(1000));
  const std::string checkpoint = make_checkpoint();
  if (is_cut_since) truncate("base", 2000);
  clone("base", "copy");
  change("base", 0, "new");
  const std::string expected = content("base");
  go_to(checkpoint, message_count);
  CHECK(in_short(content("base")) == in_short(expected));
}

TEST_CASE_METHOD(Restores, "a restore keeps the zeros that fallocate has left at the end", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  std::string expected = base + std::string(2000, 'x');
  const client::HandleId handle = open(*filesystem, "base", true);
  write_at(*filesystem, handle, kSize, expected.substr(kSize));
  const auto mode = GENERATE(client::AllocateMode::PunchHole, client::AllocateMode::Extend);
  REQUIRE(run(world, filesystem->allocate(handle, mode, kSize + 1000, 5000)).ok());
  // So the fsync waits, and the report is made on the mount's loop.
  write_at(*filesystem, handle, 0, "new");
  sync_and_close(*filesystem, handle);
  expected = content("base");
  go_to(checkpoint);
  CHECK(in_short(content("base")) == in_short(expected));
}

TEST_CASE_METHOD(Restores, "the gate holds what is older than the restore, and nothing else", "[way_back]") {
  cluster.hold_after_restore(300s);
  keep_trash(60s);
  put("trashed", base);
  const InodeNumber trashed = attributes("trashed").data();
  remove("trashed");
  REQUIRE(take("monday"));
  const InodeNumber old = attributes("base").data();
  const std::string wrong = make_checkpoint();
  put("later", "bytes");
  const InodeNumber later = attributes("later").data();
  CHECK_FALSE(accept());
  const std::string saved = go_to(wrong);

  put("since", base);
  const InodeNumber since = attributes("since").data();
  remove("since");
  remove("base");
  ask_folder(folder_request(folder_op::EmptyTrash{}, "/base"));
  drop("monday");
  world.run_for(120s);
  CHECK(stored() == std::set<InodeNumber>{old, trashed, later});
  CHECK_FALSE(stored().contains(since));
  CHECK(trash_entries().size() == 1);
  const rpc::Struct only = rpc::structs(held(), "saved").at(0);
  CHECK(rpc::text(only, "name") == saved);
  CHECK(rpc::number(only, "file_count") == 2);
  CHECK(rpc::text(rpc::structs(only, "snapshots").at(0), "path") == "/.snap/monday");

  SECTION("for the way back") {
    for (int i = 0; i < 30; ++i) make_checkpoint();
    go_to(saved);
    CHECK(content("base") == base);
    CHECK(frozen("monday/base") == base);
    CHECK(content("later") == "bytes");
  }
  SECTION("until it is accepted") {
    CHECK(accept());
    restart();
    CHECK_FALSE(rpc::flag(held(), "is_held"));
    CHECK(world.run_until([&] { return stored() == std::set<InodeNumber>{later}; }, 60s));
    CHECK(is_refused(saved));
    go_to(make_checkpoint());
    CHECK(is_refused(saved));
  }
  SECTION("whatever the clock says") {
    cluster.meta().loop().set_clock_skew(365 * 24h);
    restart();
    world.run_for(30s);
    CHECK(rpc::flag(held(), "is_held"));
    CHECK(stored() == std::set<InodeNumber>{old, trashed, later});
  }
  SECTION("until its time is over") {
    world.run_for(150s);
    CHECK(rpc::flag(held(), "is_held"));
    CHECK(world.run_until([&] { return stored() == std::set<InodeNumber>{later}; }, 200s));
  }
}

TEST_CASE("on disks that are 85 % full, a wrong checkpoint frees nothing of its trash", "[way_back]") {
  undo_test::Lab lab(std::vector<Cluster::Seat>(3, {.disk_size = 2U << 20}));
  const auto restore = [&](const std::string& name) {
    std::string saved = *lab.call("checkpoint.restore", {rpc::Value(name)}).get<std::string>();
    REQUIRE(lab.cluster.meta().disk().make_directory("checkpoints/" + saved).ok());
    REQUIRE(lab.world.run_until([&] { return !lab.cluster.meta_host()->ended().empty(); }, 60s));
    lab.cluster.start(lab.cluster.meta());
    REQUIRE(lab.world.run_until([&] { return lab.cluster.meta_host()->serving(); }, 200s));
    lab.files = lab.mount();
    return saved;
  };
  const auto free_percent = [&] {
    lab.world.run_for(2s);
    const protocol::StatFsReply space = lab.done(lab.files->statfs());
    return space.free_bytes * 100 / space.total_bytes;
  };
  lab.keep_for(24h);
  const std::string thesis(512U << 10, 't');
  lab.file("/lab/thesis", thesis);
  lab.remove("/lab/thesis");
  const std::string wrong = *lab.call("checkpoint.create").get<std::string>();
  REQUIRE(lab.cluster.meta().disk().make_directory("checkpoints/" + wrong).ok());
  REQUIRE(lab.ask(folder_op::RestoreTrash{}, "/lab/thesis").ok());
  for (int i = 0; free_percent() > 15; ++i) lab.file("/lab/" + std::to_string(i), std::string(96U << 10, 'f'));

  const std::string saved = restore(wrong);
  lab.world.run_for(30s);
  CHECK(lab.trash() == undo_test::Paths{"/lab/thesis"});
  CHECK(free_percent() <= 15);
  restore(saved);
  CHECK((lab.read("/lab/thesis") == thesis));
}

TEST_CASE_METHOD(Restores, "a restore logs nothing for layers that have not changed", "[way_back]") {
  constexpr std::uint64_t kLayers = 40;
  std::string expected = base;
  for (std::uint64_t i = 0; i < kLayers; ++i) {
    REQUIRE(take(std::to_string(i)));
    change("base", i, "x");
    expected[i] = 'x';
  }
  world.run_for(10s);
  const auto index = [&] { return rpc::number(*ask("ring.status", {}).get<rpc::Struct>(), "index"); };
  const std::uint64_t before = index();
  go_to(make_checkpoint());
  CHECK(index() < before + kLayers);
  CHECK(content("base") == expected);
}

TEST_CASE_METHOD(Restores, "old metadata that is accepted learns the layers of its files", "[way_back]") {
  clone("base", "clone");
  REQUIRE(take("monday"));
  const std::string checkpoint = make_checkpoint();
  change("clone", 0, "in the clone");
  change("base", 0, "after the snapshot");
  world.run_for(10s);
  restart();
  start_with_old_directory(checkpoint);
  for (Slot slot = 0; slot < 2; ++slot) cluster.start(cluster.data(slot));
  cluster.start(cluster.meta());
  REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
  const std::string reason = rpc::text(*ask("ring.status", {}).get<rpc::Struct>(), "read_only");
  CHECK(reason.find("file restore") < reason.find("ring.accept_old_metadata"));
  ask("ring.accept_old_metadata", {});
  cluster.start(cluster.data(2));
  filesystem = mount(cluster.new_client());
  REQUIRE(world.run_until([&] { return cluster.healthy(); }, 60s));
  // The mount that the old metadata knows loses its session.
  world.run_for(15s);
  clone("clone", "copy");
  CHECK(content("copy") == with(base, 0, "in the clone"));
  CHECK(content("base") == with(base, 0, "after the snapshot"));
  CHECK(frozen("monday/base") == base);
  CHECK(rpc::flag(held(), "is_held"));
}

TEST_CASE_METHOD(Restores, "the next leader changes nothing if old metadata was not compared", "[way_back]") {
  const std::string checkpoint = make_checkpoint();
  change("base", kSize, "more");
  restart();
  start_with_old_directory(checkpoint);
  cluster.start_all();
  REQUIRE(world.run_until([&] { return cluster.meta_host()->serving(); }, 60s));
  const auto reason = [&] { return rpc::text(*ask("ring.status", {}).get<rpc::Struct>(), "read_only"); };
  Scope caller;
  caller.spawn(accept_old_metadata(&cluster.new_client().env(), cluster.meta_address()));
  REQUIRE(world.run_until([&] { return cluster.meta().log().contains("old metadata is accepted"); }, 60s));
  cluster.meta().kill();
  // Another member has no such file.
  REQUIRE(cluster.meta().disk().remove_now("restore").ok());
  restart();
  CHECK_THAT(reason(), Catch::Contains("ring.accept_old_metadata again"));
  ask("ring.accept_old_metadata", {});
  restart();
  CHECK(reason().empty());
  CHECK(content("base") == base + "more");
}

TEST_CASE_METHOD(Restores, "a file of which the dataservers know more is neither cloned nor written", "[way_back]") {
  go_to(make_checkpoint());
  const protocol::Attributes file = attributes("base");
  // As a dataserver that was away during the restore would bring it.
  protocol::CutRecord seal{file.data(), {}};
  seal.cuts.add({file.cuts.number() + 1, kEndless});
  REQUIRE(cluster.store(1)->add_cuts(seal).ok());
  CHECK(clone_into("base", make("copy")).code() == ErrorCode::Io);
  CHECK(run(world, truncating("base", 10)).code() == ErrorCode::Io);
}

TEST_CASE_METHOD(Restores, "a truncate that a restore has missed cuts nothing that was written since", "[way_back]") {
  // The first one has the number that the restore gives to its seal.
  const std::uint64_t missed = GENERATE(1, 2);
  const std::string way = GENERATE("-", "recover");
  CAPTURE(missed, way);
  const protocol::Attributes file = attributes("base");
  restore_by_hand(way);
  change("base", 1000, "since");
  protocol::CutRecord cut{file.data(), {}};
  cut.cuts.add({file.cuts.number() + missed, 10});
  REQUIRE(cluster.store(0)->add_cuts(cut).ok());
  restore_by_hand("-");
  const std::string bytes = content("base");
  REQUIRE(bytes.size() >= 1005);
  CHECK(bytes.substr(0, 10) == base.substr(0, 10));
  CHECK(bytes.substr(1000, 5) == "since");
}

TEST_CASE_METHOD(LayeredFiles, "a restore does not make a file longer whose last block has no good copy just then",
                 "[way_back]") {
  change("base", kSize, "end");
  const std::vector<Slot> slots = holders("base", kSize / kBlock);
  cluster.data(slots.front()).kill();
  damage_top("base", kSize / kBlock, slots.back(), store::DamageMode::Flip);
  world.run_for(2s);
  human.drain(slots.front());
  world.run_for(40s);
  REQUIRE(content("base") == kUnreadable);
  restore(make_checkpoint());
  CHECK(attributes("base").size == kSize + 3);
  cluster.start(cluster.data(slots.front()));
  world.run_for(20s);
  CHECK(content("base") == base + "end");
}

TEST_CASE_METHOD(Restores, "the way back drops a change of replicas that no dataserver has heard of", "[way_back]") {
  const std::string wrong = make_checkpoint();
  human.drain(0);
  const auto has_changed = [&] { return cluster.meta().log().contains("a placement group has other replicas"); };
  const std::uint64_t heard = cluster.lists().newest();
  REQUIRE(world.run_until(has_changed));
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.data(slot).kill();
  const std::string saved = ask_for(wrong);
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) cluster.start(cluster.data(slot));
  restart();
  REQUIRE(cluster.lists().newest() == heard);
  change("base", 10, "between");
  // A folder with another setting gets lists of its own, with higher numbers.
  REQUIRE(run(world, make_path(*filesystem, "/folder", S_IFDIR | 0755, "")).ok());
  ask("ns.set_redundancy", {"/folder", 1, 0, 0});
  REQUIRE(world.run_until([&] { return cluster.lists().newest() > heard; }));
  world.run_for(2s);
  go_to(saved);
  REQUIRE(world.run_until([&] { return cluster.lists().ranges_of(0).empty(); }, kSettlesWithin));
  change("base", 600, "after");
  CHECK(content("base") == with(with(base, 10, "between"), 600, "after"));
}

TEST_CASE_METHOD(Restores, "the time for which a restore has waited is no absence of a dataserver", "[way_back]") {
  (void)ask_for(make_checkpoint());
  cluster.data(0).kill();
  cluster.start(cluster.meta());
  world.run_for(11min);
  REQUIRE(!cluster.meta_host()->serving());
  cluster.start(cluster.data(0));
  world.run_for(30s);
  filesystem = mount(cluster.new_client());
  CHECK(content("base") == base);
  CHECK(!cluster.meta().log().contains("a placement group has other replicas"));
}

}  // namespace mendfs::sim::way_back_test
