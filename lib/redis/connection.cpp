#include "redis/connection.h"

#include <fmt/core.h>
#include <hiredis/hiredis.h>

#include <utility>

#include "base/text.h"

namespace mendfs::redis {
namespace {

constexpr timeval kRedisConnectTimeout{2, 0};
/// Redis may have to wait for a slow disk.
constexpr timeval kRedisAnswerTimeout{30, 0};

struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};

Error refusal_of(const std::string& name, std::string_view said) {
  // The commands of a transaction take memory while they wait, so it may be EXEC that finds Redis full.
  if (said.starts_with("OOM") || said.starts_with("EXECABORT Transaction discarded because of: OOM"))
    return {ErrorCode::NoSpace, fmt::format("{} is full: raise its maxmemory, or delete what else it keeps", name)};
  if (said.starts_with("LOADING")) return {ErrorCode::Unavailable, fmt::format("{} is loading its data", name)};
  if (said.starts_with("NOAUTH") || said.starts_with("WRONGPASS"))
    return {ErrorCode::Io, fmt::format("{} wants its password: set the variable REDISCLI_AUTH to it", name)};
  return {ErrorCode::Io, fmt::format("{} refuses: {}", name, as_one_line(said))};
}

Result<Reply> reply_of(const std::string& name, const redisReply& raw) {
  Reply reply;
  if (raw.type == REDIS_REPLY_ERROR) return refusal_of(name, {raw.str, raw.len});
  if (raw.type == REDIS_REPLY_STRING || raw.type == REDIS_REPLY_STATUS) reply.text.assign(raw.str, raw.len);
  if (raw.type == REDIS_REPLY_INTEGER) reply.text = std::to_string(raw.integer);
  if (raw.type != REDIS_REPLY_ARRAY) return reply;
  reply.elements.resize(raw.elements);
  for (std::size_t i = 0; i < raw.elements; ++i) {
    MENDFS_TRY(reply.elements[i], reply_of(name, *raw.element[i]));
  }
  return reply;
}

bool append_command(redisContext* context, const Command& command) {
  std::vector<const char*> words;
  std::vector<std::size_t> sizes;
  words.reserve(command.size());
  sizes.reserve(command.size());
  for (const std::string& word : command) {
    words.push_back(word.data());
    sizes.push_back(word.size());
  }
  return redisAppendCommandArgv(context, static_cast<int>(words.size()), words.data(), sizes.data()) == REDIS_OK;
}

}  // namespace

Connection::Connection(redisContext* context, std::string name) : context_(context), name_(std::move(name)) {}
Connection::~Connection() { redisFree(context_); }

Result<std::shared_ptr<Connection>> Connection::to(const Address& address, const std::string& password) {
  redisContext* const context = redisConnectWithTimeout(address.host.c_str(), address.port, kRedisConnectTimeout);
  std::shared_ptr<Connection> connection(new Connection(context, "Redis at " + to_string(address)));
  if (context == nullptr || context->err != 0 || redisSetTimeout(context, kRedisAnswerTimeout) != REDIS_OK)
    return Error{ErrorCode::Io, fmt::format("there is no {} ({}): start it, or name another port", connection->name_,
                                            context == nullptr ? "no memory" : context->errstr)};
  if (!password.empty()) MENDFS_TRY_VOID(connection->call({"AUTH", password}));
  return connection;
}

Result<void> Connection::usable() const {
  if (failure_) return *failure_;
  return {};
}

Error Connection::break_off() {
  return failure_.emplace(ErrorCode::Io, fmt::format("{} is gone, or is no Redis ({}): start it, then this dataserver",
                                                     name_, as_one_line(context_->errstr)));
}

Result<Reply> Connection::call(Command command) {
  std::vector<Command> commands;
  commands.push_back(std::move(command));
  MENDFS_TRY(std::vector<Reply> replies, call_all(commands));
  return std::move(replies.front());
}

Result<std::vector<Reply>> Connection::call_all(const std::vector<Command>& commands) {
  MENDFS_TRY_VOID(usable());
  for (const Command& command : commands)
    if (!append_command(context_, command)) return break_off();
  std::vector<Reply> replies(commands.size());
  std::optional<Error> refusal;
  for (Reply& reply : replies) {
    void* answer = nullptr;
    if (redisGetReply(context_, &answer) != REDIS_OK || answer == nullptr) return break_off();
    const std::unique_ptr<redisReply, FreeReply> raw(static_cast<redisReply*>(answer));
    Result<Reply> read = reply_of(name_, *raw);
    if (read) reply = std::move(*read);
    if (!read && !refusal) refusal = read.error();
  }
  if (refusal) return *refusal;
  return replies;
}

Result<void> Connection::transact(std::vector<Command> commands) {
  commands.insert(commands.begin(), Command{"MULTI"});
  commands.push_back({"EXEC"});
  MENDFS_TRY_VOID(call_all(commands));
  // The check cannot be part of the transaction: Redis syncs later, just before it answers, by the settings that it has
  // then.
  return confirm();
}

Result<void> Connection::confirm() {
  if (failure_ || !check_) return usable();
  if (const Result<void> checked = check_(); !checked) failure_.emplace(ErrorCode::Io, checked.error().message);
  return usable();
}

}  // namespace mendfs::redis
