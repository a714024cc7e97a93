// One connection to a Redis on this machine. Every call blocks until it is answered, as a write to a file does. A
// connection that has broken stays so: nobody knows what became of its last commands. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "env/network.h"

struct redisContext;

namespace mendfs::redis {

using Command = std::vector<std::string>;

struct Reply {
  std::string text;  // empty for nil
  std::vector<Reply> elements;
};

class Connection {
 public:
  /// `password` may be empty. Io, with a sentence.
  static Result<std::shared_ptr<Connection>> to(const Address& address, const std::string& password);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  /// NoSpace: Redis is full. Unavailable: it is still loading its data. Otherwise Io.
  Result<Reply> call(Command command);
  /// In one round trip. Answers the first error, if there is one.
  Result<std::vector<Reply>> call_all(const std::vector<Command>& commands);
  /// All of them happen, or none. Then it confirms.
  Result<void> transact(std::vector<Command> commands);

  /// `check` says whether Redis still has, and keeps, what it was given. What it uses outlives all calls of confirm().
  void set_check(std::function<Result<void>()> check) { check_ = std::move(check); }
  /// Io: the check has failed, which breaks the connection.
  Result<void> confirm();

  /// Why it has broken, if it has.
  Result<void> usable() const;
  /// "Redis at 127.0.0.1:6379", for sentences.
  const std::string& name() const { return name_; }

 private:
  Connection(redisContext* context, std::string name);
  Error break_off();

  redisContext* context_;
  std::string name_;
  std::function<Result<void>()> check_;
  std::optional<Error> failure_;
};

}  // namespace mendfs::redis
