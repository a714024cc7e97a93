// TLS 1.3 between processes that have the filesystem's key, by OpenSSL. The key takes the place of certificates: it
// proves each side to the other. Each connection has secrets of its own, so who learns the key later cannot read what
// was sent before. Loop thread only.
#pragma once

#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "env/posix/sockets/key.h"

struct ssl_ctx_st;
struct ssl_st;

namespace mendfs {

class KeyKeeper;
class TlsSession;

/// What the connections of one process have in common.
class TlsContext {
 public:
  explicit TlsContext(Key key);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;

  const Key& key() const { return key_; }
  /// Connections end if they were made with a secret that `key` does not have.
  void replace_key(Key key);

  /// Gives the secret of a valid token, by its name. Who connects may then prove that instead of the key.
  using FindToken = std::function<std::optional<SharedSecret>(std::string_view name)>;
  void find_tokens_with(FindToken find) { find_token_ = std::move(find); }

 private:
  friend class TlsSession;
  std::optional<SharedSecret> find(std::string_view name) const;

  Key key_;
  FindToken find_token_;
  /// Shared with them: a session that the loop still holds may be destroyed later than this.
  std::shared_ptr<std::set<TlsSession*>> sessions_ = std::make_shared<std::set<TlsSession*>>();
  ssl_ctx_st* connecting_;
  ssl_ctx_st* accepting_;
  std::string spare_;                   // room for sealed bytes: passes from session to session
  std::array<char, 16u << 10> record_;  // small pieces on their way into one record
};

/// How a process meets others.
struct Access {
  std::shared_ptr<TlsContext> tls;      // null: it has no key, and lets everybody in
  std::optional<Address> open_address;  // here its server gives everybody what is public (Rights::Public)
  std::shared_ptr<KeyKeeper> keeper;    // of `tls`; null: the key stays as it is
  bool is_always_sealed = false;        // it shows its key also to servers of its own machine
};

enum class TlsSide { Connects, ConnectsWithNewKey, Accepts };

/// One connection. Reads from the socket, and writes to it, what is sealed; never waits. Outlived by its context.
class TlsSession {
 public:
  using error_code = boost::system::error_code;

  /// `socket` does not wait, and stays its owner's.
  TlsSession(TlsContext& context, TlsSide side, int socket);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;

  enum class Step { Done, MustRead, MustWrite, Failed };
  /// The next step of the introduction, which comes first: what to wait for.
  Step introduce();
  /// Why introduce() failed, as the end of a sentence about the other side.
  const Error& failure() const { return introduced_.error(); }
  /// After the introduction: the name of the key, or of the token, that both sides have proved.
  const std::string& secret_name() const { return secret_name_; }

  /// As read(2) into `room`: would_block when nothing is there, eof at the end.
  std::size_t read(std::span<const boost::asio::mutable_buffer> room, error_code& error);
  /// The last read() left something that no news of the socket will tell of.
  bool has_more() const { return has_more_; }
  /// As write(2), but all or nothing of a part of `pieces`. After would_block the same bytes must be given again.
  std::size_t write(std::span<const boost::asio::const_buffer> pieces, error_code& error);

 private:
  friend class TlsContext;
  /// What OpenSSL calls.
  struct Calls;
  void hang_up() const;
  bool seal(std::span<const boost::asio::const_buffer> pieces);
  bool seal_record(const void* data, std::size_t size);
  bool send_sealed(error_code& error);

  TlsContext& context_;
  std::shared_ptr<std::set<TlsSession*>> sessions_;
  TlsSide side_;
  int socket_;
  ino_t socket_inode_;
  ssl_st* session_;
  std::string secret_name_;
  Result<void> introduced_;
  bool has_more_ = true;         // it may have come with the last word of the introduction
  std::string sealed_;           // to be sent
  std::size_t sealed_sent_ = 0;  // of it
  std::size_t sealed_from_ = 0;  // bytes given to write() that it was made of
  std::size_t since_new_keys_ = 0;
};

}  // namespace mendfs
