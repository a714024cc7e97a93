// Keeps the key of a running process current, and in a dataserver gives it to whoever proves a token.
//
// It reads the key's file again when that has changed. While the file has a new key, the old ones end as soon as a peer
// proves the new one and says that it has no other: so the end spreads from the host on which root has decided it.
// A process that may write the file then takes them out of it. A server may not, and remembers the end in its
// directory (docs/decisions/0031-tokens.md). Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "env/loop.h"
#include "env/posix/sockets/key_report.h"
#include "env/posix/sockets/tls.h"
#include "env/posix/sockets/token.h"

namespace mendfs {

class KeyKeeper {
 public:
  struct Options {
    std::string file;       // from which `tls` has its key
    std::string directory;  // empty: the process keeps nothing
    bool takes_tokens = false;
    int pid = 0;  // WorldOptions::pid
  };
  KeyKeeper(Loop& loop, Logger& log, std::shared_ptr<TlsContext> tls, Options options);
  ~KeyKeeper();
  KeyKeeper(const KeyKeeper&) = delete;

  /// Describes this process in the form of KeyHolder::text().
  const std::string& own_text() const { return own_text_; }
  /// Takes in what a peer with all rights says of itself. `proven` names the key that it has shown. It is empty within
  /// this machine, where the kernel vouches for the peer.
  void hear(std::string_view said, const std::string& proven);
  /// Works like hear(), and also notes the caller for report().
  void hear_caller(std::string_view said, const std::string& proven);
  KeyReport report();

  /// Returns the key for a peer that has proved this token, or nothing if the token is no longer valid.
  std::optional<Grant> grant(const std::string& token, const std::string& peer, std::string_view host);

 private:
  struct Caller {
    std::string said;
    Time heard{0};
  };
  void look_later();
  void read_if_changed();
  void use(Key key);
  void end_old_keys();
  std::optional<TokenRecord> valid_token(std::string_view name);
  std::string recall(const char* name) const;
  void keep(const char* name, const std::string& content);

  Loop& loop_;
  Logger& log_;
  std::shared_ptr<TlsContext> tls_;
  const Options options_;
  KeyHolder own_;
  std::string own_text_;
  std::string stamp_;                                   // of the file, when it was read
  std::string trouble_;                                 // with the file, as it was logged last
  std::string only_key_;                                // the name of a new key that has ended the others
  std::map<std::string, Caller, std::less<>> callers_;  // by KeyHolder::process
  std::deque<TokenUse> uses_;
  TimerId timer_ = 0;
};

}  // namespace mendfs
