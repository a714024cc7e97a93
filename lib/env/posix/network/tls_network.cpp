#include "env/posix/network/tls_network.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "base/assert.h"

namespace mendfs {
namespace {

constexpr std::size_t kSealedReadSize = 64u << 10;
constexpr std::size_t kSealedWriteSize = 256u << 10;
constexpr Duration kLastWordMax = std::chrono::seconds(5);
constexpr Duration kLookForRenewalEvery = std::chrono::seconds(1);
constexpr std::string_view kAnswerToPlainHttp =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: 49\r\nConnection: close\r\n\r\n"
    "{\"error\":\"This port speaks TLS: use https://.\"}\r\n";

using CertifiedContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

/// Returns why the last call of OpenSSL has failed.
std::string reason_of_openssl() {
  const unsigned long error = ERR_peek_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "an unknown error of TLS";
}

Result<CertifiedContext> read_certificate(const std::string& certificate_file, const std::string& key_file) {
  CertifiedContext context(SSL_CTX_new(TLS_server_method()), &SSL_CTX_free);
  MENDFS_ASSERT(context != nullptr);
  (void)SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  // Without this callback, OpenSSL would ask the terminal for a passphrase.
  SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return -1; });
  ERR_clear_error();
  if (SSL_CTX_use_certificate_chain_file(context.get(), certificate_file.c_str()) != 1)
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("{} gives no certificate in PEM: {}", certificate_file, reason_of_openssl())};
  if (SSL_CTX_use_PrivateKey_file(context.get(), key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context.get()) != 1)
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("{} does not give the key of {}, in PEM and without a passphrase: {}", key_file,
                             certificate_file, reason_of_openssl())};
  return context;
}

/// Changes when the file is written or replaced, or gets other rights, and when a link to it leads elsewhere.
std::string stamp_of_file(const std::string& file) {
  struct stat status{};
  if (::stat(file.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return "none;";
  return fmt::format("{} {} {} {};", status.st_ino, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

/// The last pair of files that could be used. A renewal writes them one after the other.
class Certificate {
 public:
  Certificate(Logger& log, std::string file, std::string key_file)
      : log_(log), file_(std::move(file)), key_file_(std::move(key_file)) {}

  Result<void> load() {
    stamp_ = stamp();
    MENDFS_TRY(context_, read_certificate(file_, key_file_));
    return {};
  }

  /// A session keeps its context alive.
  SSL_CTX* newest(Time now) {
    if (now < next_look_) return context_.get();
    next_look_ = now + kLookForRenewalEvery;
    const bool has_changed = stamp() != stamp_;
    if (!has_changed && !has_failed_) return context_.get();
    const Result<void> loaded = load();
    has_failed_ = !loaded;
    if (loaded)
      log_.info("the renewed certificate is in use file={}", file_);
    else if (has_changed)
      log_.warn("the old certificate stays in use reason=\"{}\"", loaded.error().message);
    return context_.get();
  }

 private:
  std::string stamp() const { return stamp_of_file(file_) + stamp_of_file(key_file_); }

  Logger& log_;
  std::string file_;
  std::string key_file_;
  std::string stamp_;  // of the files that were read last
  bool has_failed_ = false;
  Time next_look_{0};
  CertifiedContext context_{nullptr, &SSL_CTX_free};
};

/// OpenSSL works on memory only, and the plain stream does all the waiting. The handshake comes with the first read or
/// write, within its time.
class CertifiedStream final : public ByteStream {
 public:
  CertifiedStream(Loop& loop, Logger& log, SSL_CTX* context, std::unique_ptr<ByteStream> plain)
      : loop_(loop), log_(log), plain_(std::move(plain)), session_(SSL_new(context), &SSL_free) {
    MENDFS_ASSERT(session_ != nullptr && in_ != nullptr && out_ != nullptr);
    SSL_set_bio(session_.get(), in_, out_);
    SSL_set_accept_state(session_.get());
  }

  Task<Result<std::size_t>> read(Buffer room, Time deadline) override {
    // A read after the end serves only to wait until the other side has left.
    if (has_ended_) co_return co_await plain_->read(std::move(room), deadline);
    while (true) {
      std::size_t size = 0;
      ERR_clear_error();
      if (SSL_read_ex(session_.get(), room.writable().data(), room.size(), &size) == 1) co_return size;
      MENDFS_CO_TRY(const bool has_more, co_await help_on(deadline));
      if (!has_more) co_return std::size_t{0};
    }
  }

  Task<Result<void>> write(Buffer bytes, Duration patience) override {
    const Time handshake_end = loop_.now() + patience;
    for (std::size_t sent = 0; sent < bytes.size();) {
      if (has_ended_) co_return Error{ErrorCode::Unavailable, "the connection has ended"};
      const std::size_t wanted = std::min(bytes.size() - sent, kSealedWriteSize);
      std::size_t size = 0;
      ERR_clear_error();
      if (SSL_write_ex(session_.get(), bytes.data() + sent, wanted, &size) == 1) {
        sent += size;
        MENDFS_CO_TRY_VOID(co_await flush(patience));
        continue;
      }
      MENDFS_CO_TRY(const bool has_more, co_await help_on(handshake_end));
      if (!has_more) co_return Error{ErrorCode::Unavailable, "the other side has left"};
    }
    co_return Result<void>{};
  }

  void end() override {
    if (std::exchange(has_ended_, true)) return;
    if (SSL_is_init_finished(session_.get()) == 1) (void)SSL_shutdown(session_.get());
    scope_.spawn(say_last_word());
  }
  const Address& peer() const override { return plain_->peer(); }
  const Address& own() const override { return plain_->own(); }
  bool is_guest() override { return plain_->is_guest(); }
  bool is_encrypted() const override { return true; }

 private:
  /// Fetches the bytes that an unfinished call of OpenSSL waits for. Returns false if the other side has closed.
  Task<Result<bool>> help_on(Time deadline) {
    const int why = SSL_get_error(session_.get(), 0);
    if (why == SSL_ERROR_ZERO_RETURN) co_return false;
    if (why != SSL_ERROR_WANT_READ) co_return co_await fail();
    MENDFS_CO_TRY_VOID(co_await flush(deadline - loop_.now()));
    MENDFS_CO_TRY(const std::size_t size, co_await plain_->read(sealed_, deadline));
    if (size == 0) co_return false;
    if (BIO_write(in_, sealed_.data(), static_cast<int>(size)) <= 0) co_return co_await fail();
    co_return true;
  }

  /// Ends the connection, and tells the other side why.
  Task<Error> fail() {
    const std::string reason = reason_of_openssl();
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST) {
      (void)BIO_reset(out_);
      (void)BIO_write(out_, kAnswerToPlainHttp.data(), static_cast<int>(kAnswerToPlainHttp.size()));
    }
    log_.info("TLS has failed peer={} reason=\"{}\"", to_string(peer()), reason);
    has_ended_ = true;
    co_await say_last_word();
    co_return Error{ErrorCode::Unavailable, "TLS has failed: " + reason};
  }

  /// Nothing can follow a record that was sent in part, so any failure is the end.
  Task<Result<void>> flush(Duration patience) {
    Buffer bytes = Buffer::allocate(BIO_ctrl_pending(out_));
    if (bytes.empty()) co_return Result<void>{};
    (void)BIO_read(out_, bytes.writable().data(), static_cast<int>(bytes.size()));
    const Result<void> written = co_await plain_->write(std::move(bytes), patience);
    if (written) co_return written;
    has_ended_ = true;
    co_return Error{ErrorCode::Unavailable, written.error().message};
  }

  Task<void> say_last_word() {
    (void)co_await flush(kLastWordMax);
    plain_->end();
  }

  Loop& loop_;
  Logger& log_;
  const std::unique_ptr<ByteStream> plain_;
  const std::unique_ptr<SSL, decltype(&SSL_free)> session_;
  BIO* const in_ = BIO_new(BIO_s_mem());  // the session owns both
  BIO* const out_ = BIO_new(BIO_s_mem());
  const Buffer sealed_ = Buffer::allocate(kSealedReadSize);
  bool has_ended_ = false;
  Scope scope_;  // last: its coroutine uses all of the above
};

class CertifiedListener final : public Listener, public ByteHandler {
 public:
  CertifiedListener(Loop& loop, Logger& log, Certificate& certificate, ByteHandler& handler)
      : loop_(loop), log_(log), certificate_(certificate), handler_(handler) {}

  Result<void> listen(ByteNetwork& network, const Address& address, std::size_t count_max) {
    MENDFS_TRY(plain_, network.listen(address, count_max, *this));
    return {};
  }
  Address address() const override { return plain_->address(); }
  Task<void> on_stream(std::unique_ptr<ByteStream> stream) override {
    return handler_.on_stream(
        std::make_unique<CertifiedStream>(loop_, log_, certificate_.newest(loop_.now()), std::move(stream)));
  }

 private:
  Loop& loop_;
  Logger& log_;
  Certificate& certificate_;
  ByteHandler& handler_;
  std::unique_ptr<Listener> plain_;
};

class CertifiedNetwork final : public ByteNetwork {
 public:
  CertifiedNetwork(Loop& loop, Logger& log, ByteNetwork& plain, Certificate certificate)
      : loop_(loop), log_(log), plain_(plain), certificate_(std::move(certificate)) {}

  Result<void> load() { return certificate_.load(); }
  Result<std::unique_ptr<Listener>> listen(const Address& address, std::size_t count_max,
                                           ByteHandler& handler) override {
    auto listener = std::make_unique<CertifiedListener>(loop_, log_, certificate_, handler);
    MENDFS_TRY_VOID(listener->listen(plain_, address, count_max));
    return std::unique_ptr<Listener>(std::move(listener));
  }

 private:
  Loop& loop_;
  Logger& log_;
  ByteNetwork& plain_;
  Certificate certificate_;
};

}  // namespace

Result<std::unique_ptr<ByteNetwork>> make_tls_network(Loop& loop, Logger& log, ByteNetwork& plain,
                                                      const std::string& certificate_file,
                                                      const std::string& key_file) {
  auto network = std::make_unique<CertifiedNetwork>(loop, log, plain, Certificate(log, certificate_file, key_file));
  MENDFS_TRY_VOID(network->load());
  return std::unique_ptr<ByteNetwork>(std::move(network));
}

}  // namespace mendfs
