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
  /// `password` may be empty. Fails with Io if Redis cannot be reached, or refuses the password.
  static Result<std::shared_ptr<Connection>> to(const Address& address, const std::string& password);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  /// Fails with NoSpace if Redis is full, with Unavailable if it is still loading its data, and otherwise with Io.
  Result<Reply> call(Command command);
  /// Sends all commands in one round trip. Returns the first error, if there is one.
  Result<std::vector<Reply>> call_all(const std::vector<Command>& commands);
  /// Runs the commands as one transaction, and then calls confirm().
  Result<void> transact(std::vector<Command> commands);

  /// `check` says whether Redis still has, and keeps, what it was given. What it uses outlives all calls of confirm().
  void set_check(std::function<Result<void>()> check) { check_ = std::move(check); }
  /// Runs the check. If that fails, the result is Io and the connection is broken.
  Result<void> confirm();

  /// Returns why the connection has broken, if it has.
  Result<void> usable() const;
  /// Returns a name for messages, such as "Redis at 127.0.0.1:6379".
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
