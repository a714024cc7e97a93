// The filesystem's key: a file of which every host has a copy, and who can read it may do everything. Between hosts TLS
// proves that both sides have it (tls.h). Within a machine the kernel says who the other process is, and the key's
// file says whether that user could read it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "env/posix/sockets/readers.h"
#include "env/posix/sockets/socket.h"

namespace mendfs {

/// What programs use if no other file is named.
constexpr const char* kKeyFile = "/etc/mendfs/key";

class Key {
 public:
  struct Secret {
    std::string name;   // tells others which one it is, and nothing about the bytes
    std::string bytes;  // kSecretSize
  };
  static constexpr std::size_t kSecretSize = 32;

  /// InvalidArgument, with a sentence, when `file` cannot be read, is no key or can be read by everybody.
  static Result<Key> read(const std::string& file);
  /// That of kKeyFile, if `file` is empty; nothing when it is not there, or not for this user.
  static Result<std::optional<Key>> find(const std::string& file);
  /// The same, but a key that is not for this user is an error: without one, a server would let everybody in.
  static Result<std::optional<Key>> find_for_server(const std::string& file);

  /// Each line of the file has one: all are accepted, and the first is used to connect.
  const std::vector<Secret>& secrets() const { return secrets_; }
  const Secret* secret_of(std::string_view name) const;
  /// Root, the user of this process, and whoever could read the file when this process did.
  bool is_for(const Person& person) const;

 private:
  std::vector<Secret> secrets_;
  Readers readers_;
};

/// Who is at the other end of a connection within this machine. Nothing if it comes from elsewhere, or has ended. Over
/// TCP the kernel tells only the user, who then has the groups of the user database.
std::optional<Person> person_behind(const Socket& socket);

}  // namespace mendfs
