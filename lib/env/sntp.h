// The messages by which a time server is asked how late it is (SNTP, RFC 4330). Pure.
#pragma once

#include <string>

#include "base/error.h"
#include "env/loop.h"

namespace mendfs {

constexpr std::uint16_t kSntpPort = 123;

/// `sent`: when it leaves, by our clock.
std::string sntp_question(WallTime sent);
/// How far the server's clock is ahead of ours, in nanoseconds. Malformed: no answer to this question, or one of a
/// server that does not know the time. Refused: the server must not be asked again. Busy: it must be asked less often.
Result<WallTime> sntp_lead(const std::string& question, const std::string& answer, WallTime received);

}  // namespace mendfs
