#include "dataserver/process/redis_store.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/byte_size.h"
#include "base/text.h"
#include "dataserver/store/format/superblock.h"
#include "dataserver/store/store_parts.h"
#include "env/future.h"

namespace mendfs::dataserver {
namespace {

constexpr const char* kRedisNote = "redis";
constexpr std::size_t kRedisNoteSizeMax = 4096;
constexpr auto kRedisLookEvery = std::chrono::seconds(1);
/// Redis may not have noticed yet that a process was killed.
constexpr auto kRedisLockWait = std::chrono::seconds(1);
constexpr auto kRedisAskAgainAfter = std::chrono::milliseconds(100);

/// Replaces the characters that could have a special meaning in SCAN or CLIENT SETNAME.
std::string plain_name(std::string name) {
  std::ranges::replace_if(name, [](unsigned char letter) { return std::isalnum(letter) == 0 && letter != '.'; }, '-');
  return name;
}

}  // namespace

Result<void> check_not_in_redis(Disk& local, const std::string& directory) {
  const Result<std::string> note = read_small_file(local, kRedisNote, kRedisNoteSizeMax);
  if (note.code() == ErrorCode::NotFound) return {};
  if (!note) return note.error();
  return Error{ErrorCode::Refused,
               fmt::format("the blocks of {} are in Redis: start it with --redis {}, or choose another --dir",
                           directory, as_one_line(note->substr(0, note->find('\n'))))};
}

RedisStore::RedisStore(Env& env, RedisOptions options, std::string directory, const Address& self)
    : env_(env), options_(std::move(options)), directory_(std::move(directory)), name_(to_string(self)) {}

Result<std::optional<RedisStore::Note>> RedisStore::read_note() {
  if (store::load_superblock(env_.disk).code() != ErrorCode::NotFound)
    return Error{
        ErrorCode::Refused,
        fmt::format("{} has blocks of its own: start it without --redis, or choose another --dir", directory_)};
  const Result<std::string> text = read_small_file(env_.disk, kRedisNote, kRedisNoteSizeMax);
  if (text.code() == ErrorCode::NotFound) return std::optional<Note>();
  if (!text) return text.error();
  const std::vector<TextLine> lines = content_lines(*text);
  if (lines.size() != 3)
    return Error{ErrorCode::Corruption, fmt::format("{}/{} is damaged: delete it", directory_, kRedisNote)};
  return std::optional(Note{lines[0].text, lines[1].text, lines[2].text == "volatile"});
}

Task<Result<void>> RedisStore::open(std::uint64_t size) {
  MENDFS_CO_TRY(const std::optional<Note> note, read_note());
  name_ = plain_name(note ? note->name : name_);
  keys_.prefix = fmt::format("mendfs:{}:", name_);
  MENDFS_CO_TRY(redis_, redis::Connection::to(options_.address, options_.password));
  MENDFS_CO_TRY_VOID(co_await wait_until_fit());
  MENDFS_CO_TRY_VOID(co_await lock());
  MENDFS_CO_TRY(const bool is_there, has_store(note, facts_));
  MENDFS_CO_TRY_VOID(check_room(size, !is_there && !note));
  MENDFS_CO_TRY_VOID(take_over(facts_, is_there));
  redis_->set_check([this] { return check_still_there(); });
  const std::string text =
      fmt::format("{}\n{}\n{}\n", to_string(options_.address), name_, options_.is_volatile ? "volatile" : "durable");
  MENDFS_CO_TRY_VOID(co_await replace_file(env_.disk, kRedisNote, text));
  env_.log.info("the blocks are kept in {}, under the keys {}*", redis_->name(), keys_.prefix);
  co_return Result<void>();
}

Task<Result<void>> RedisStore::wait_until_fit() {
  for (bool said = false; redis_->call(redis::Command(1, "DBSIZE")).code() == ErrorCode::Unavailable; said = true) {
    if (!said) env_.log.info("waiting for {} to load its data", redis_->name());
    co_await sleep_for(env_.loop, kRedisAskAgainAfter);
  }
  for (bool said = false;; said = true) {
    MENDFS_CO_TRY(facts_, redis::check_server(*redis_, !options_.is_volatile));
    if (options_.is_volatile || !(facts_.is_rewriting || facts_.will_rewrite)) co_return Result<void>();
    if (!said) env_.log.info("waiting for {} to write its append-only file", redis_->name());
    co_await sleep_for(env_.loop, kRedisAskAgainAfter);
  }
}

/// The name of the connection is the lock: it ends with the process.
Task<Result<void>> RedisStore::lock() {
  const redis::Command set_name{"CLIENT", "SETNAME", keys_.prefix};
  MENDFS_CO_TRY_VOID(redis_->call(set_name));
  const Time deadline = env_.loop.now() + kRedisLockWait;
  const std::string own = fmt::format(" name={} ", keys_.prefix);
  const redis::Command list_clients{"CLIENT", "LIST"};
  for (;;) {
    MENDFS_CO_TRY(const redis::Reply clients, redis_->call(list_clients));
    if (clients.text.find(own) == clients.text.rfind(own)) co_return Result<void>();
    if (env_.loop.now() >= deadline)
      co_return Error{ErrorCode::Busy, fmt::format("another dataserver uses the keys {}* of {}: stop that one, or give "
                                                   "this one a port and an empty --dir of its own",
                                                   keys_.prefix, redis_->name())};
    co_await sleep_for(env_.loop, kRedisAskAgainAfter);
  }
}

/// Returns false if the store has to begin empty.
Result<bool> RedisStore::has_store(const std::optional<Note>& note, const redis::ServerFacts& facts) {
  MENDFS_TRY(const redis::Reply about, redis_->call({"GET", keys_.about()}));
  if (about.text.empty()) {
    if (!note || (note->is_volatile && note->address == to_string(options_.address))) return false;
    return Error{ErrorCode::Refused,
                 fmt::format("{} does not have the blocks of {}, which were kept at {}: start the Redis that has them. "
                             "If they are lost, move that directory away, and the dataserver is filled anew",
                             redis_->name(), directory_, as_one_line(note->address))};
  }
  // A Redis that has restarted may have loaded an old dump, unless it syncs each write.
  if (about.text.starts_with(facts.run_id) || (about.text.ends_with("durable") && facts.syncs_each_write)) return true;
  // Nobody has agreed to lose this store.
  if (note && !note->is_volatile)
    return Error{
        ErrorCode::Refused,
        fmt::format("{} has restarted and does not sync each write, so --volatile would wipe the blocks of {}: "
                    "make it sync each write for one start",
                    redis_->name(), directory_)};
  env_.log.warn("{} has restarted, and is volatile: the store begins empty", redis_->name());
  return false;
}

/// Only a new store is refused for lack of room. One that has been in use must start, so that it can be read and
/// emptied.
Result<void> RedisStore::check_room(std::uint64_t size, bool is_new) {
  MENDFS_TRY(const DiskSpace space, redis::space_of(*redis_));
  const std::uint64_t room = is_new ? space.free_bytes : space.total_bytes;
  if (room >= size) return {};
  std::string sentence =
      fmt::format("{} has room for {}, not for {}: raise its maxmemory by {}", redis_->name(), byte_size_text(room),
                  byte_size_text(size), byte_size_text((size - room) * 5 / 4 + kStoreSizeMin));
  // The memory that Redis uses varies, so the advice leaves a margin.
  if (room >= kStoreSizeMin + kStoreSizeMin / 8)
    sentence += ", or pass --max-size " + byte_size_text(room - kStoreSizeMin / 8);
  if (is_new) return Error{ErrorCode::NoSpace, std::move(sentence)};
  env_.log.warn("{}", sentence);
  return {};
}

Result<void> RedisStore::take_over(const redis::ServerFacts& facts, bool is_there) {
  if (!is_there) {
    MENDFS_TRY_VOID(env_.kv.destroy(store::kIndexName));
    MENDFS_TRY_VOID(redis_->call({"DEL", keys_.files()}));
  }
  MENDFS_TRY(disk_, redis::RedisDisk::load(redis_, keys_, facts.run_id));
  const std::string about = fmt::format("{} {}", facts.run_id, options_.is_volatile ? "volatile" : "durable");
  // A full Redis refuses writes but can still be read, so the key is set only if it differs.
  MENDFS_TRY(const redis::Reply known, redis_->call({"GET", keys_.about()}));
  if (known.text != about) MENDFS_TRY_VOID(redis_->call({"SET", keys_.about(), about}));
  return {};
}

Task<Error> RedisStore::failed() {
  for (;;) {
    co_await sleep_for(env_.loop, kRedisLookEvery);
    if (const Result<void> there = redis_->confirm(); !there) co_return there.error();
  }
}

Result<void> RedisStore::check_still_there() {
  MENDFS_TRY(redis::ServerFacts facts, redis::check_server(*redis_, !options_.is_volatile));
  MENDFS_TRY_VOID(redis::check_meanwhile(*redis_, facts_, facts, !options_.is_volatile));
  facts_ = std::move(facts);
  MENDFS_TRY(const redis::Reply about, redis_->call({"GET", keys_.about()}));
  if (!about.text.empty()) return {};
  return Error{ErrorCode::Io,
               fmt::format("{} has been emptied: move {} away and start the dataserver, and it is filled anew",
                           redis_->name(), directory_)};
}

}  // namespace mendfs::dataserver
