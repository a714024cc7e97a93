#include "env/posix/sockets/key_keeper.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <sstream>
#include <utility>

#include "base/text.h"
#include "env/posix/system/place.h"
#include "env/posix/system/whole_file.h"

namespace mendfs {
namespace {

constexpr auto kKeyLookEvery = std::chrono::seconds(1);
constexpr auto kCallerKeptFor = std::chrono::seconds(30);
constexpr std::size_t kCallerCountMax = 4096;
constexpr std::size_t kSaidSizeMax = 1024;
constexpr std::size_t kUseCountMax = 1000;
constexpr std::size_t kHostSizeMax = 64;
constexpr const char* kOnlyKeyFile = "only-key";
constexpr const char* kUsesFile = "token-uses";

/// Returns a text that changes whenever the file does. It is empty for what cannot be read twice, such as a pipe.
std::string stamp_of(const std::string& file) {
  struct stat status{};
  if (::stat(file.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return "";
  return fmt::format("{} {} {}.{}", status.st_ino, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

}  // namespace

KeyKeeper::KeyKeeper(Loop& loop, Logger& log, std::shared_ptr<TlsContext> tls, Options options)
    : loop_(loop), log_(log), tls_(std::move(tls)), options_(std::move(options)) {
  own_.process = fmt::format("{}:{}", as_one_line(host_name()), options_.pid != 0 ? options_.pid : ::getpid());
  std::istringstream(recall(kOnlyKeyFile)) >> only_key_;
  std::istringstream lines(recall(kUsesFile));
  for (std::string line; std::getline(lines, line);)
    if (std::optional<TokenUse> one = TokenUse::parse(line)) uses_.push_back(std::move(*one));
  use(tls_->key());
  if (options_.takes_tokens)
    tls_->find_tokens_with([this](std::string_view name) {
      const std::optional<TokenRecord> record = valid_token(name);
      return record ? std::optional(record->token.secret) : std::nullopt;
    });
  look_later();
}

KeyKeeper::~KeyKeeper() {
  loop_.cancel(timer_);
  tls_->find_tokens_with(nullptr);
}

void KeyKeeper::look_later() {
  timer_ = loop_.call_at(loop_.now() + kKeyLookEvery, [this] {
    read_if_changed();
    look_later();
  });
}

void KeyKeeper::read_if_changed() {
  const std::string stamp = stamp_of(options_.file);
  if (stamp.empty() || std::exchange(stamp_, stamp) == stamp) return;
  Result<Key> key = Key::read(options_.file);
  const std::string trouble = key.ok() ? "" : key.error().message;
  if (std::exchange(trouble_, trouble) != trouble && !key.ok())
    log_.warn("the key stays as it was reason=\"{}\"", trouble);
  if (key.ok()) use(std::move(*key));
}

void KeyKeeper::use(Key key) {
  if (key.lines().has_new && key.lines().last().name == only_key_) key.keep_only_last();
  own_.keys.clear();
  for (const SharedSecret& secret : key.secrets()) own_.keys.push_back(secret.name);
  own_text_ = own_.text();
  tls_->replace_key(std::move(key));
}

void KeyKeeper::hear(std::string_view said, const std::string& proven) {
  const auto ends_old_keys = [&] {
    const KeyLines& lines = tls_->key().lines();
    if (!lines.has_new || (!proven.empty() && proven != lines.last().name)) return false;
    return said.substr(said.rfind(' ') + 1) == lines.last().name;
  };
  if (!ends_old_keys()) return;
  read_if_changed();  // what root has written since must not be overwritten
  if (ends_old_keys()) end_old_keys();
}

void KeyKeeper::end_old_keys() {
  only_key_ = tls_->key().lines().last().name;
  keep(kOnlyKeyFile, only_key_ + "\n");
  use(tls_->key());
  const std::optional<FileRights> rights = rights_of_file(options_.file);
  if (!rights || stamp_of(options_.file).empty() || ::access(options_.file.c_str(), W_OK) != 0) return;
  const Result<void> written = write_whole(options_.file, tls_->key().lines().text(), *rights);
  if (!written.ok()) log_.warn("the old key has ended, and stays in its file reason=\"{}\"", written.error().message);
}

void KeyKeeper::hear_caller(std::string_view said, const std::string& proven) {
  if (said.empty() || said.size() > kSaidSizeMax) return;
  hear(said, proven);
  const Time now = loop_.now();
  const std::string_view process = said.substr(0, said.rfind(' '));
  auto caller = callers_.find(process);
  if (caller == callers_.end()) {
    std::erase_if(callers_, [now](const auto& known) { return known.second.heard + kCallerKeptFor < now; });
    if (callers_.size() >= kCallerCountMax) return;
    caller = callers_.emplace(process, Caller()).first;
  }
  caller->second.said = said;
  caller->second.heard = now;
}

KeyReport KeyKeeper::report() {
  read_if_changed();
  KeyReport told{own_, {}, {uses_.begin(), uses_.end()}};
  for (const auto& [process, caller] : callers_)
    if (std::optional<KeyHolder> holder = KeyHolder::parse(caller.said)) told.callers.push_back(std::move(*holder));
  return told;
}

std::optional<TokenRecord> KeyKeeper::valid_token(std::string_view name) {
  std::optional<TokenRecord> record = TokenFolder(options_.file).find(name);
  if (!record) return std::nullopt;
  read_if_changed();  // it may be for a key that was written a moment ago
  return record->is_valid(loop_.wall_now(), tls_->key().lines()) ? record : std::nullopt;
}

std::optional<Grant> KeyKeeper::grant(const std::string& token, const std::string& peer, std::string_view host) {
  const std::optional<TokenRecord> record = options_.takes_tokens ? valid_token(token) : std::nullopt;
  if (!record) return std::nullopt;
  uses_.push_back({loop_.wall_now(), token, peer, as_one_line(host.substr(0, kHostSizeMax))});
  log_.info("a token fetches the key token={} peer={} host={}", token, peer, uses_.back().host);
  if (uses_.size() > kUseCountMax) uses_.pop_front();
  std::string lines;
  for (const TokenUse& one : uses_) lines += one.text() + "\n";
  keep(kUsesFile, lines);
  return Grant{record->metaservers, tls_->key().lines()};
}

std::string KeyKeeper::recall(const char* name) const {
  if (options_.directory.empty()) return "";
  const Result<std::string> content = read_whole(options_.directory + "/" + name);
  return content.ok() ? *content : "";
}

void KeyKeeper::keep(const char* name, const std::string& content) {
  if (options_.directory.empty()) return;
  const Result<void> written = write_whole(options_.directory + "/" + name, content, {.mode = 0640});
  if (!written.ok()) log_.error("the next start will know less reason=\"{}\"", written.error().message);
}

}  // namespace mendfs
