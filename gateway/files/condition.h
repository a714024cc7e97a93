// Entity tags and dates of files, and what a request makes of them (RFC 9110, 13). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/error.h"
#include "gateway/http/message.h"
#include "protocol/meta/meta.h"

namespace mendfs::gateway {

/// Another one after each change of the file, and for each other file of the same name.
std::string tag_of(const protocol::Attributes& attributes);

/// What tells one version of a file from others.
struct Validators {
  std::string tag;
  std::int64_t modified = 0;  // seconds since 1970
};
Validators validators_of(const protocol::Attributes& attributes);

struct Condition {
  std::optional<std::string> if_match;
  std::optional<std::string> if_none_match;
  std::optional<std::int64_t> if_unmodified_since;
  std::optional<std::int64_t> if_modified_since;

  /// There is one that a change has to meet.
  bool is_given() const { return if_match || if_none_match || if_unmodified_since; }
  /// The name must be free.
  bool wants_new() const;
  /// It matters which version is there, not only whether one is.
  bool names_version() const;
  /// Before a change. Stale: the file is not, or no longer, what the request is about. `now`: nothing if there is none.
  Result<void> check(const std::optional<Validators>& now) const;
  /// Before a GET: whether the client has this version already. Stale as above.
  Result<bool> is_known(const Validators& now) const;
};
Condition condition_of(const Request& request);

}  // namespace mendfs::gateway
