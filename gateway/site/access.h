// Who may ask: refuses what a foreign web site makes a browser send, and those who lack an account or the password.
// Where neither is needed, those who may not read the filesystem's key may only ask how it is doing. Loop thread only.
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
#include "gateway/site/known_accounts.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

/// A browser names the site that a request is about in Host, and the one whose page sends it in Origin. Both must be
/// this one: an address, "localhost" or one of `own_names`. The sentence for who is refused. Pure.
std::optional<std::string> foreign_site(const Request& request, const std::vector<std::string>& own_names);

/// Whether the field Destination is a URL of another server. Pure.
bool leads_elsewhere(const Request& request, const std::vector<std::string>& own_names);

/// Whether it only asks how the filesystem is doing, as the servers let every user of their machine. Pure.
bool is_for_guests(const Request& request);

struct Credentials {
  std::string name;  // empty with "Bearer"
  std::string secret;
};
/// What follows "Basic" or "Bearer" in the field Authorization. Pure.
std::optional<Credentials> credentials_in(const Request& request);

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
  Loop& loop_;
  Threads& threads_;
  const std::string hash_;
  const std::string key_;  // of this process
  std::string right_;      // the HMAC of the right secret, once it is known
  Mutex turn_;
};

struct GuardOptions {
  std::vector<std::string> own_names;  // by which browsers may call the gateway, besides its addresses
  std::string password_hash;           // for those without an account; empty: none
  /// Who is let in without an account, if there is no password.
  enum class Anonymous { UntilUsersExist, Always, Never };
  Anonymous anonymous = Anonymous::UntilUsersExist;
  /// They count as `own_names`, but S3 takes no name below them for a bucket.
  std::vector<std::string> machine_names = {};
};

struct Admission {
  std::optional<Reply> refusal;  // nothing: the request may go on
  Caller caller;
};

/// Who may ask, in one place for all ports but that of S3. What each caller may ask is in the Routes.
class Guard {
 public:
  Guard(Loop& loop, Threads& threads, Random& random, KnownAccounts& accounts, GuardOptions options);
  /// What tells whether the gateway lives is for everybody.
  Task<Admission> admit(Exchange* exchange);
  /// Whether ports are closed on which nobody can show an account or a password.
  Task<bool> closes_text_ports();

 private:
  Task<Admission> identify(Exchange* exchange);
  Task<Admission> admit_visitor(Exchange* exchange);
  bool needs_account(bool users_exist) const;

  KnownAccounts& accounts_;
  const GuardOptions options_;
  std::optional<Password> password_;
};

}  // namespace mendfs::gateway
