#include "tests/sim/world/sim_kv.h"

#include "env/future.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

template <class Map>
void apply_to(Map& map, const KvBatch& batch) {
  for (const KvBatch::Operation& operation : batch.operations()) {
    if (operation.value) {
      map.insert_or_assign(operation.key, *operation.value);
    } else {
      map.erase(operation.key);
    }
  }
}

/// Makes the first `count` batches since the last checkpoint a part of it.
void settle(KvStore& store, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) apply_to(store.durable, store.since[i]);
  store.since.erase(store.since.begin(), store.since.begin() + static_cast<std::ptrdiff_t>(count));
  store.flushing = 0;
}

using Map = std::map<std::string, std::string, std::less<>>;
using Visit = std::function<bool(std::string_view key, std::string_view value)>;
using ReadPage = std::function<void()>;

void scan_map(const Map& map, std::string_view begin, std::string_view end, const Visit& visit,
              const ReadPage& read_page) {
  std::size_t passed = 0;
  for (auto entry = map.lower_bound(begin); entry != map.end(); ++entry) {
    if (!end.empty() && entry->first >= end) break;
    if (++passed % SimKvFactory::kEntriesOfPage == 0) read_page();
    if (!visit(entry->first, entry->second)) break;
  }
}

class SimKvView : public KvView {
 public:
  SimKvView(std::shared_ptr<KvStore> store, ReadPage read_page)
      : store_(std::move(store)), map_(store_->current), read_page_(std::move(read_page)) {
    ++store_->views;
  }
  ~SimKvView() override { --store_->views; }
  Result<void> scan(std::string_view begin, std::string_view end, const Visit& visit) override {
    // It shares its pages with the store.
    const auto read_and_visit = [&](std::string_view key, std::string_view value) {
      if (store_->cold.contains(key) && ++store_->blocking_reads % SimKvFactory::kEntriesOfPage == 0) read_page_();
      return visit(key, value);
    };
    scan_map(map_, begin, end, std::cref(read_and_visit), [] {});
    return {};
  }

 private:
  std::shared_ptr<KvStore> store_;
  Map map_;
  ReadPage read_page_;
};

using Stores = std::map<std::string, std::shared_ptr<KvStore>>;

class SimKv : public Kv {
 public:
  SimKv(SimLoop& loop, Stores& stores, std::string name, std::shared_ptr<bool> is_full, std::uint64_t seed,
        ReadPage read_page)
      : loop_(loop),
        stores_(stores),
        name_(std::move(name)),
        store_(stores.at(name_)),
        is_full_(std::move(is_full)),
        random_(seed),
        read_page_(std::move(read_page)) {}
  ~SimKv() override { store_->open = false; }

  Result<std::optional<std::string>> get(std::string_view key) override {
    if (store_->failure) return *store_->failure;
    const std::uint64_t reads_before = store_->blocking_reads;
    if (!bring(key)) return not_in_memory();
    if (store_->blocking_reads > reads_before) read_page_();
    const auto found = store_->current.find(key);
    if (found == store_->current.end()) return std::optional<std::string>{};
    return std::optional<std::string>{found->second};
  }

  Result<std::optional<std::pair<std::string, std::string>>> floor(std::string_view key,
                                                                   std::string_view least) override {
    using Entry = std::optional<std::pair<std::string, std::string>>;
    if (store_->failure) return *store_->failure;
    auto after = store_->current.upper_bound(key);
    if (after == store_->current.begin()) return Entry{};
    --after;
    if (after->first < least) return Entry{};
    return Entry{*after};
  }

  Result<void> scan(std::string_view begin, std::string_view end, const Visit& visit) override {
    if (store_->failure) return *store_->failure;
    bool is_there = true;
    const auto visit_if_there = [&](std::string_view key, std::string_view value) {
      is_there = bring(key);
      return is_there && visit(key, value);
    };
    scan_map(store_->current, begin, end, std::cref(visit_if_there), is_memory_only_ ? ReadPage([] {}) : read_page_);
    if (!is_there) return not_in_memory();
    return {};
  }

  std::unique_ptr<KvView> view() override { return std::make_unique<SimKvView>(store_, read_page_); }

  Task<void> load(std::string begin, std::string end) override {
    ++store_->loads;
    auto entry = store_->current.lower_bound(begin);
    for (int left = 256; left > 0 && !store_->cold.empty() && entry != store_->current.end() && entry->first < end;
         --left)
      store_->cold.erase((entry++)->first);
    // Mostly it is in memory; a busy disk may take longer than many requests do.
    return sleep_for(loop_, Duration(random_.below(4) == 0 ? random_.below(5'000'000) : 0));
  }

  Task<void> load_keys(std::vector<std::string> keys) override {
    co_await sleep_for(loop_, Duration(random_.below(5'000'000)));
    for (const std::string& key : keys) store_->cold.erase(key);
  }

  void set_memory_only(bool is_on) override { is_memory_only_ = is_on; }

  Result<void> apply(const KvBatch& batch) override {
    if (store_->failure) return *store_->failure;
    for (const KvBatch::Operation& operation : batch.operations()) store_->cold.erase(operation.key);
    apply_to(store_->current, batch);
    for (const KvBatch::Operation& operation : batch.operations())
      store_->unflushed_size += operation.key.size() + (operation.value ? operation.value->size() : 0);
    store_->since.push_back(batch);
    return {};
  }

  Task<Result<void>> checkpoint() override {
    const auto latency = Duration(random_.between(1'000'000, 20'000'000));
    store_->unflushed_size = 0;
    if (*is_full_) return refused();
    return checkpoint_later(loop_, store_, latency);
  }

  std::size_t unflushed_size() const override { return store_->unflushed_size; }

  Task<Result<void>> copy_to(std::string name, Sharing sharing) override {
    if (store_->failure) co_return *store_->failure;
    const std::string path = name_.substr(0, name_.rfind('/') + 1) + name;
    if (stores_.contains(path)) co_return Error{ErrorCode::Exists, path + " is there already"};
    if (*is_full_ && sharing == Sharing::Nothing) co_return Error{ErrorCode::NoSpace, "no space left for a copy"};
    auto copied = std::make_shared<KvStore>();
    copied->current = copied->durable = store_->durable;
    // A crash leaves the unfinished one, which lacks files.
    copied->failure = Error{ErrorCode::Corruption, "the key-value store is not whole"};
    stores_[path + ".new"] = copied;
    co_await sleep_for(loop_, Duration(random_.between(1'000'000, 20'000'000)));
    copied->failure.reset();
    stores_.erase(path + ".new");
    stores_.emplace(path, std::move(copied));
    co_return Result<void>{};
  }

 private:
  /// Returns false if the key is not in memory, and may not be read from the disk.
  bool bring(std::string_view key) {
    const auto found = store_->cold.find(key);
    if (found == store_->cold.end()) return true;
    if (is_memory_only_) return false;
    store_->cold.erase(found);
    ++store_->blocking_reads;
    return true;
  }
  static Task<Result<void>> refused() { co_return Error{ErrorCode::NoSpace, "no space left to flush the store"}; }
  static Task<Result<void>> checkpoint_later(SimLoop& loop, std::shared_ptr<KvStore> store, Duration latency) {
    if (store->failure) co_return *store->failure;
    const std::size_t count = store->since.size();
    store->flushing = count;
    co_await sleep_for(loop, latency);
    if (store->failure) co_return *store->failure;
    // Fewer are left if the store was opened anew meanwhile; then there is nobody to answer either.
    settle(*store, std::min(count, store->since.size()));
    co_return Result<void>{};
  }

  SimLoop& loop_;
  Stores& stores_;
  std::string name_;
  std::shared_ptr<KvStore> store_;
  std::shared_ptr<bool> is_full_;
  SimRandom random_;
  ReadPage read_page_;
  bool is_memory_only_ = false;
};

}  // namespace

Result<std::unique_ptr<Kv>> SimKvFactory::open(const std::string& name) {
  auto& store = stores_[name];
  if (!store) store = std::make_shared<KvStore>();
  if (store->open) return Error{ErrorCode::Busy, name + " is open already"};
  if (store->failure) return *store->failure;
  settle(*store, random_.below(store->flushing + 1));
  store->since.clear();
  store->unflushed_size = 0;
  store->current = store->durable;
  store->cold.clear();
  for (const auto& [key, value] : store->current) store->cold.insert(store->cold.end(), key);
  store->open = true;
  return std::unique_ptr<Kv>(new SimKv(loop_, stores_, name, is_full_, random_.next(), read_page_));
}

SimKvFactory::Copy SimKvFactory::copy() const {
  Copy copy;
  for (const auto& [name, store] : stores_) {
    KvStore& closed = copy[name] = *store;
    closed.open = false;
    closed.views = 0;
  }
  return copy;
}

void SimKvFactory::put_back(const Copy& copy) {
  wipe();
  for (const auto& [name, store] : copy) stores_[name] = std::make_shared<KvStore>(store);
}

Result<void> SimKvFactory::destroy(const std::string& name) {
  const auto found = stores_.find(name);
  if (found == stores_.end()) return {};
  if (found->second->open) return Error{ErrorCode::Busy, name + " is open"};
  if (is_interrupted_ && is_interrupted_()) return Error{ErrorCode::Io, "deleting " + name + " was interrupted"};
  stores_.erase(found);
  return {};
}

Result<void> SimKvFactory::replace(const std::string& from, const std::string& to) {
  const auto found = stores_.find(from);
  if (found == stores_.end()) return Error{ErrorCode::NotFound, "there is no store " + from};
  if (found->second->open) return Error{ErrorCode::Busy, from + " is open"};
  MENDFS_TRY_VOID(destroy(to));
  if (is_interrupted_ && is_interrupted_()) return Error{ErrorCode::Io, "replacing " + to + " was interrupted"};
  stores_[to] = std::move(found->second);
  stores_.erase(found);
  return {};
}

void SimKvFactory::corrupt(const std::string& name, ErrorCode how) {
  if (const auto found = stores_.find(name); found != stores_.end())
    found->second->failure = Error{how, "the key-value store is damaged"};
}

std::uint64_t SimKvFactory::loads() const {
  std::uint64_t count = 0;
  for (const auto& [name, store] : stores_) count += store->loads;
  return count;
}

std::uint64_t SimKvFactory::blocking_reads() const {
  std::uint64_t count = 0;
  for (const auto& [name, store] : stores_) count += store->blocking_reads;
  return count;
}

std::size_t SimKvFactory::views() const {
  std::size_t count = 0;
  for (const auto& [name, store] : stores_) count += store->views;
  return count;
}

std::vector<std::string> SimKvFactory::names() const {
  std::vector<std::string> names;
  for (const auto& [name, store] : stores_) names.push_back(name);
  return names;
}

}  // namespace mendfs::sim
