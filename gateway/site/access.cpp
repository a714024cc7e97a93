#include "gateway/site/access.h"

#include <crypt.h>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/text.h"
#include "env/addresses.h"
#include "gateway/files/beside_loop.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/text.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

/// Longer ones are nobody's password, and would only take time.
constexpr std::size_t kSecretSizeMax = 512;

/// Without the port.
std::string host_in(std::string authority) {
  const std::size_t bracket = authority.find(']');
  const std::size_t colon = authority.find(':', bracket == std::string::npos ? 0 : bracket);
  return lower_case(authority.substr(0, colon));
}

bool is_address(const std::string& host) {
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string::npos;
}

bool is_among(const std::string& host, const std::vector<std::string>& names) {
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) { return lower_case(name) == host; });
}

std::string slow_hash(const std::string& secret, const std::string& setting) {
  const auto memory = std::make_unique<crypt_data>();
  const char* hash = ::crypt_r(secret.c_str(), setting.c_str(), memory.get());
  return hash == nullptr || hash[0] == '*' ? "" : hash;
}

GuardOptions with_all_names(GuardOptions options) {
  options.own_names.insert(options.own_names.end(), options.machine_names.begin(), options.machine_names.end());
  return options;
}

Admission turned_down(Reply reply) { return {std::move(reply), {}}; }

Admission ask_to_log_in(const std::string& sentence) {
  return turned_down(error_reply(401, sentence).with("WWW-Authenticate", "Basic realm=\"mendfs\""));
}

/// Not 401 where a client would answer that by sending its secret for all to read.
Admission ask_for_account(const Request& request) {
  if (request.is_private())
    return ask_to_log_in("This needs an account: its access key as the name, and its right secret as the password.");
  return turned_down(
      error_reply(403, "From other machines, accounts need TLS: see --tls-cert and --trusted-proxy of the gateway."));
}

}  // namespace

std::optional<std::string> foreign_site(const Request& request, const std::vector<std::string>& own_names) {
  const std::string authority = request.find("Host").value_or("localhost");
  const std::string host = host_in(authority);
  if (host != "localhost" && !is_address(host) && !is_among(host, own_names))
    return fmt::format("This gateway is not called {}. --host-name {} makes it answer to that name.", host, host);
  const std::optional<std::string> origin = request.find("Origin");
  if (!origin) return std::nullopt;
  const std::size_t scheme = origin->find("://");
  if (scheme != std::string::npos && lower_case(origin->substr(scheme + 3)) == lower_case(authority))
    return std::nullopt;
  return "Pages of other sites may not use this gateway.";
}

bool leads_elsewhere(const Request& request, const std::vector<std::string>& own_names) {
  const std::optional<std::string> authority = split_target(request.find("Destination").value_or("")).authority;
  if (!authority || equals_in_any_case(*authority, request.find("Host").value_or(""))) return false;
  const std::string host = host_in(*authority);
  if (is_among(host, own_names)) return false;  // with any port: a proxy may stand before the gateway
  const std::string port = host.size() < authority->size() ? authority->substr(host.size() + 1)
                           : request.is_encrypted          ? "443"
                                                           : "80";
  const bool is_here = host == "localhost" ? is_loopback(request.own.host) : host == host_in(to_string(request.own));
  return !is_here || port != std::to_string(request.own.port);
}

bool is_for_guests(const Request& request) {
  constexpr std::array<std::string_view, 8> kPaths = {
      "/health",          "/metrics",      "/api/status",  "/api/cluster/status",
      "/api/raft/status", "/api/metadata", "/api/history", "/api/time/sync"};
  return (request.method == "GET" || request.method == "HEAD") &&
         (request.path.starts_with("/web/") || std::find(kPaths.begin(), kPaths.end(), request.path) != kPaths.end());
}

std::optional<Credentials> credentials_in(const Request& request) {
  const std::string field = request.find("Authorization").value_or("");
  const std::size_t space = field.find(' ');
  if (space == std::string::npos) return std::nullopt;
  const std::string scheme = lower_case(field.substr(0, space));
  const std::string value = field.substr(
      field.find_first_not_of(' ', space) == std::string::npos ? field.size() : field.find_first_not_of(' ', space));
  if (scheme == "bearer") return Credentials{"", value};
  if (scheme != "basic" || value.size() > 2 * kSecretSizeMax) return std::nullopt;
  const std::optional<std::string> pair = s3::from_base64(value);
  if (!pair || pair->find(':') == std::string::npos) return std::nullopt;
  return Credentials{pair->substr(0, pair->find(':')), pair->substr(pair->find(':') + 1)};
}

Result<std::string> Password::hash_in(std::string_view text) {
  const std::vector<TextLine> lines = content_lines(text);
  std::string hash = lines.empty() ? "" : lines.front().text;
  // Of a hash that is cut short crypt(3) takes the beginning, and no password would ever be right.
  if (hash.starts_with('$') && slow_hash("", hash).size() == hash.size()) return hash;
  return Error{ErrorCode::InvalidArgument, "holds no whole hash of a password; openssl passwd -6 prints one"};
}

Password::Password(Loop& loop, Threads& threads, Random& random, std::string hash)
    : loop_(loop),
      threads_(threads),
      hash_(std::move(hash)),
      key_(fmt::format("{:016x}{:016x}", random.next(), random.next())),
      turn_(loop) {}

Task<bool> Password::is_right(std::string secret) {
  if (secret.size() > kSecretSizeMax || secret.find('\0') != std::string::npos) co_return false;
  const std::string quick = s3::hmac_sha256(key_, secret);
  if (!right_.empty() && s3::is_same_secret(quick, right_)) co_return true;
  const Mutex::Lock turn = co_await turn_.lock();
  std::function<std::string()> work = [secret, setting = hash_] { return slow_hash(secret, setting); };
  const std::string hash = co_await beside_loop(loop_, threads_, std::move(work));
  const bool is_right = s3::is_same_secret(hash, hash_);
  if (is_right) right_ = quick;
  co_return is_right;
}

Guard::Guard(Loop& loop, Threads& threads, Random& random, KnownAccounts& accounts, GuardOptions options)
    : accounts_(accounts), options_(with_all_names(std::move(options))) {
  if (!options_.password_hash.empty()) password_.emplace(loop, threads, random, options_.password_hash);
}

bool Guard::needs_account(bool users_exist) const {
  if (password_ || options_.anonymous == GuardOptions::Anonymous::Always) return false;
  return users_exist || options_.anonymous == GuardOptions::Anonymous::Never;
}

Task<bool> Guard::closes_text_ports() {
  const bool users_exist = co_await accounts_.exist();
  co_return users_exist&& options_.anonymous != GuardOptions::Anonymous::Always;
}

Task<Admission> Guard::identify(Exchange* exchange) {
  const Request& request = exchange->request();
  const bool users_exist = co_await accounts_.exist();
  const std::optional<Credentials> given = credentials_in(request);
  if (users_exist && given) {
    Result<Account> account = co_await accounts_.find(given->name);
    if (account && request.is_private() && s3::is_same_secret(given->secret, account->secret_key)) {
      Admission admission;
      admission.caller.account = std::move(*account);
      co_return admission;
    }
    // Who has mistyped a key is not to work in the whole tree instead of a home.
    if (account || !password_) co_return ask_for_account(request);
  }
  if (needs_account(users_exist)) co_return ask_for_account(request);
  if (password_) {
    bool is_right = false;
    if (given) is_right = co_await password_->is_right(given->secret);
    co_return is_right ? Admission() : ask_to_log_in("This needs a password.");
  }
  Admission admission;
  admission.caller.is_guest = exchange->is_from_guest();
  if (!admission.caller.is_guest || is_for_guests(request)) co_return admission;
  if (users_exist) co_return ask_for_account(request);
  co_return turned_down(
      error_reply(403,
                  "Only root, the gateway's user and users who may read the cluster key can do this. "
                  "To let others in, give them accounts (mend user add), or start the gateway with --password-file."));
}

/// The token alone decides. No foreign site can make a browser send it without knowing it, so any Host will do.
Task<Admission> Guard::admit_visitor(Exchange* exchange) {
  exchange->add_to_answer({"Referrer-Policy", "no-referrer"});
  exchange->add_to_answer({"X-Robots-Tag", "noindex"});
  const std::string rest = exchange->request().path.substr(protocol::kLinkPrefix.size());
  std::optional<KnownAccounts::Link> link = co_await accounts_.find_link(rest.substr(0, rest.find('/')));
  if (!link) co_return turned_down(error_reply(404, "There is no such link. It may have expired, or been revoked."));
  if (link->state == protocol::ShareState::Expired) co_return turned_down(error_reply(410, "This link has expired."));
  if (link->state == protocol::ShareState::Paused)
    co_return turned_down(error_reply(403, "This link is paused. Whoever has made it can resume it."));
  Admission admission;
  admission.caller.account = std::move(link->visitor);
  co_return admission;
}

Task<Admission> Guard::admit(Exchange* exchange) {
  const Request& request = exchange->request();
  if (request.path.starts_with(protocol::kLinkPrefix)) co_return co_await admit_visitor(exchange);
  if (const std::optional<std::string> sentence = foreign_site(request, options_.own_names))
    co_return turned_down(error_reply(403, *sentence));
  if (request.path == "/health" && is_for_guests(request)) co_return Admission();
  Admission admission = co_await identify(exchange);
  const bool has_destination = request.method == "MOVE" || request.method == "COPY";
  if (!admission.refusal && has_destination && leads_elsewhere(request, options_.own_names))
    admission.refusal = error_reply(502, "The Destination is on another server. Files are moved within this one only.");
  co_return admission;
}

}  // namespace mendfs::gateway
