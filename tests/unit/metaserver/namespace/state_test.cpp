#include "metaserver/namespace/records/state.h"

#include <map>

#include "metaserver/namespace/records/state_keys.h"
#include "tests/sim/world/random.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

struct StateFixture {
  sim::Scheduler scheduler;
  sim::SimLoop loop{scheduler, 1};
  sim::SimKvFactory factory{loop, 1};
  std::unique_ptr<Kv> kv = std::move(*factory.open("state"));
  State state{*kv};

  std::string get(const std::string& key) {
    const auto value = state.get(key);
    REQUIRE(value.ok());
    return value->value_or("none");
  }
  std::string scan(const std::string& begin, const std::string& end, std::size_t count_max = SIZE_MAX) {
    std::string found;
    std::size_t count = 0;
    REQUIRE(state
                .scan(begin, end,
                      [&](std::string_view key, std::string_view value) {
                        found.append(key).append("=").append(value).append(" ");
                        return ++count < count_max;
                      })
                .ok());
    return found;
  }
};

TEST_CASE_METHOD(StateFixture, "a command sees its own changes, the group's and the store's, the newest first",
                 "[namespace]") {
  for (const char* key : {"a", "b", "c", "mode"}) state.put(key, "stored");
  state.accept();
  REQUIRE(state.commit().ok());
  state.put("b", "group");
  state.remove("c");
  state.put("d", "group");
  state.accept();
  state.put("a", "command");
  state.put("c", "command");
  state.remove("d");
  state.put("e", "command");
  state.remove("mode");
  CHECK(get("a") == "command");
  CHECK(get("b") == "group");
  CHECK(get("c") == "command");
  CHECK(get("d") == "none");
  CHECK(get("mode") == "none");
  CHECK(scan("a", "z") == "a=command b=group c=command e=command ");
  CHECK(scan("a", "c") == "a=command b=group ");
  CHECK(scan("a", "z", 3) == "a=command b=group c=command ");
  state.discard();
  CHECK(scan("a", "z") == "a=stored b=group d=group mode=stored ");
  CHECK(get("mode") == "stored");
  REQUIRE(state.commit().ok());
  CHECK(scan("a", "z") == "a=stored b=group d=group mode=stored ");
}

TEST_CASE_METHOD(StateFixture, "nothing reaches the store before the commit, then all in one batch", "[namespace]") {
  state.put("a", "1");
  state.put("s", "2");  // of the kind that is kept in memory too
  state.accept();
  CHECK(kv->get("a")->has_value() == false);
  REQUIRE(state.commit().ok());
  CHECK(kv->get("a")->value() == "1");
  CHECK(kv->get("s")->value() == "2");
  state.remove("s");
  state.accept();
  REQUIRE(state.commit().ok());
  CHECK(get("s") == "none");
}

TEST_CASE_METHOD(StateFixture, "a commit is due after many changes, or large ones, not after one that comes again",
                 "[namespace]") {
  for (int i = 0; i < 5000; ++i) {
    state.put("a", std::to_string(i));
    state.accept();
  }
  CHECK_FALSE(state.is_commit_due());
  for (int i = 0; i < 2000 && !state.is_commit_due(); ++i) {
    state.put("b" + std::to_string(i), "");
    state.accept();
  }
  CHECK(state.is_commit_due());
  REQUIRE(state.commit().ok());
  CHECK_FALSE(state.is_commit_due());
  state.put("c", std::string(2u << 20, 'x'));
  CHECK_FALSE(state.is_commit_due());
  state.accept();
  CHECK(state.is_commit_due());
}

TEST_CASE_METHOD(StateFixture, "the sums of a deep tree are not committed for each command", "[namespace]") {
  const auto change_sums = [&](InodeNumber depth) {
    for (InodeNumber folder = 1; folder <= depth; ++folder) state.put(keys::folder(folder), std::string(80, 's'));
    state.accept();
  };
  for (int command = 0; command < 20; ++command) change_sums(2000);
  CHECK_FALSE(state.is_commit_due());
  change_sums(20'000);
  CHECK(state.is_commit_due());
}

/// As RocksDB is once its disk is full.
struct FullKv final : Kv {
  static Error full() { return {ErrorCode::NoSpace, "no space left"}; }
  Result<std::optional<std::string>> get(std::string_view) override { return full(); }
  Result<std::optional<std::pair<std::string, std::string>>> floor(std::string_view, std::string_view) override {
    return full();
  }
  Result<void> scan(std::string_view, std::string_view,
                    const std::function<bool(std::string_view, std::string_view)>&) override {
    return full();
  }
  std::unique_ptr<KvView> view() override { return nullptr; }
  Task<void> load_keys(std::vector<std::string>) override { co_return; }
  void set_memory_only(bool) override {}
  Task<void> load(std::string, std::string) override { co_return; }
  Result<void> apply(const KvBatch&) override { return full(); }
  Task<Result<void>> checkpoint() override { co_return full(); }
  std::size_t unflushed_size() const override { return 0; }
  Task<Result<void>> copy_to(std::string, Sharing) override { co_return full(); }
};

TEST_CASE("a store that is full has failed, and refuses no command", "[namespace]") {
  FullKv kv;
  State state(kv);
  CHECK(state.get("a").code() == ErrorCode::Io);
  CHECK(state.scan("a", "b", [](std::string_view, std::string_view) { return true; }).code() == ErrorCode::Io);
  state.put("a", "1");
  state.accept();
  CHECK(state.commit().code() == ErrorCode::Io);
}

TEST_CASE_METHOD(StateFixture, "a record that cannot be read is Corruption", "[namespace]") {
  state.put("a", "odd");
  CHECK(state.get_record<std::uint64_t>("a").code() == ErrorCode::Corruption);
  CHECK_FALSE(state.get_record<std::uint64_t>("b")->has_value());
}

TEST_CASE_METHOD(StateFixture, "a single record that is absent is looked for once", "[namespace]") {
  CHECK_FALSE(state.get("mrestore")->has_value());
  SECTION("the store is not asked again") {
    factory.corrupt("state");
    CHECK(state.get("mrestore").ok());
  }
  SECTION("it is found when it has been made") {
    state.put("mrestore", "1");
    state.accept();
    REQUIRE(state.commit().ok());
    CHECK(*state.get("mrestore") == "1");
  }
}

TEST_CASE_METHOD(StateFixture, "damage in the store is an error of every read", "[namespace]") {
  factory.corrupt("state");
  CHECK(state.get("a").code() == ErrorCode::Corruption);
  CHECK(state.scan("a", "b", [](std::string_view, std::string_view) { return true; }).code() == ErrorCode::Corruption);
  CHECK(state.commit().code() == ErrorCode::Corruption);
}

TEST_CASE_METHOD(StateFixture, "layers over the store answer as one map would", "[namespace]") {
  sim::SimRandom random(5);
  std::map<std::string, std::string> model;
  std::map<std::string, std::string> accepted;
  for (int step = 0; step < 3000; ++step) {
    const std::string key(1, static_cast<char>('a' + random.below(20)));
    switch (random.below(8)) {
      case 0:
        state.remove(key);
        model.erase(key);
        break;
      case 1:
        state.accept();
        accepted = model;
        break;
      case 2:
        state.discard();
        model = accepted;
        break;
      case 3:
        state.accept();
        accepted = model;
        REQUIRE(state.commit().ok());
        break;
      default:
        model[key] = std::to_string(step);
        state.put(key, model[key]);
    }
    const std::string begin(1, static_cast<char>('a' + random.below(20)));
    const std::string end(1, static_cast<char>(begin[0] + 1 + static_cast<char>(random.below(10))));
    std::string expected;
    for (auto entry = model.lower_bound(begin); entry != model.lower_bound(end); ++entry)
      expected += entry->first + "=" + entry->second + " ";
    REQUIRE(scan(begin, end) == expected);
    REQUIRE(get(key) == (model.contains(key) ? model[key] : "none"));
  }
}

}  // namespace
}  // namespace mendfs::metaserver
