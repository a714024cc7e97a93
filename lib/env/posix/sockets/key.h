// The filesystem's key: a file of which every host has a copy, and who can read it may do everything. Between hosts TLS
// proves that both sides have it (tls.h). Within a machine the kernel says who the other process is, and the key's
// file says whether that user could read it.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "env/posix/sockets/key_lines.h"
#include "env/posix/sockets/readers.h"
#include "env/posix/sockets/socket.h"

namespace mendfs {

class Key {
 public:
  /// One that is in no file, so nobody may read it.
  explicit Key(KeyLines lines) : lines_(std::move(lines)) {}

  /// InvalidArgument, with a sentence, when `file` cannot be read, is no key or can be read by everybody.
  static Result<Key> read(const std::string& file);
  /// That of kKeyFile, if `file` is empty; nothing when it is not there, or not for this user.
  static Result<std::optional<Key>> find(const std::string& file);
  /// The same, but a key that is not for this user is an error: without one, a server would let everybody in.
  static Result<std::optional<Key>> find_for_server(const std::string& file);

  const KeyLines& lines() const { return lines_; }
  const std::vector<SharedSecret>& secrets() const { return lines_.secrets; }
  void keep_only_last() { lines_ = lines_.only_last(); }
  /// Root, the user of this process, and whoever could read the file when this process did.
  bool is_for(const Person& person) const;

 private:
  KeyLines lines_;
  Readers readers_;
};

/// Who is at the other end of a connection within this machine. Nothing if it comes from elsewhere, or has ended. Over
/// TCP the kernel tells only the user, who then has the groups of the user database.
std::optional<Person> person_behind(const Socket& socket);

}  // namespace mendfs
