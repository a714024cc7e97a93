// Who may ask: refuses what a foreign web site makes a browser send, and those who lack the password. Where there is no
// password, those who may not read the filesystem's key may only ask how it is doing. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/mutex.h"
#include "env/random.h"
#include "env/task.h"
#include "env/threads.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

/// A browser names the site that a request is about in Host, and the one whose page sends it in Origin. Both must be
/// this one: an address, "localhost" or one of `own_names`. The sentence for who is refused. Pure.
std::optional<std::string> foreign_site(const Request& request, const std::vector<std::string>& own_names);

/// Whether the field Destination is a URL of another server. Pure.
bool leads_elsewhere(const Request& request, const std::vector<std::string>& own_names);

/// Whether it only asks how the filesystem is doing, as the servers let every user of their machine. Pure.
bool is_for_guests(const Request& request);

/// What follows "Basic" (the password, of whatever user) or "Bearer" in the field Authorization. Pure.
std::optional<std::string> secret_in(const Request& request);

/// Knows a secret by its hash, as `openssl passwd -6` and mkpasswd(1) write it (crypt(5)).
class Password {
 public:
  /// The hash in the text of a password file, however an editor has saved it. InvalidArgument, with the end of a
  /// sentence about the file: there is none.
  static Result<std::string> hash_in(std::string_view text);

  Password(Loop& loop, Threads& threads, Random& random, std::string hash);
  /// Hashing takes long, on purpose: it is done on another core, for one secret at a time, and only once for the right
  /// one.
  Task<bool> is_right(std::string secret);

 private:
  std::string quick_hash(const std::string& secret) const;

  Loop& loop_;
  Threads& threads_;
  const std::string hash_;
  const std::string key_;  // of this process
  std::string right_;      // quick_hash() of the right secret, once it is known
  Mutex turn_;
};

/// Who may ask what, in one place for all ports of HTTP.
class Guard {
 public:
  /// `password_hash`: empty if everybody may ask.
  Guard(Loop& loop, Threads& threads, Random& random, std::vector<std::string> own_names, std::string password_hash);
  /// Nothing: the request may go on. What tells whether the gateway lives needs no password.
  Task<std::optional<Reply>> refuse(Exchange* exchange);

 private:
  const std::vector<std::string> own_names_;
  std::optional<Password> password_;
};

}  // namespace mendfs::gateway
