#include "env/sntp.h"

namespace mendfs {
namespace {

constexpr std::size_t kMessageSize = 48;
/// How many servers lie between this one and a true clock. 0 is a refusal, whose reason stands at kKissCode.
constexpr std::size_t kStratum = 1;
constexpr unsigned kStratumMax = 15;
constexpr std::size_t kKissCode = 12;  // four letters (RFC 5905, 7.4)
// Places of the times, in 2^-32 s since 1900.
constexpr std::size_t kOriginate = 24;  // of an answer: the question's kTransmit
constexpr std::size_t kReceive = 32;
constexpr std::size_t kTransmit = 40;

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kFrom1900To1970 = 2'208'988'800;
/// The count of seconds begins anew in 2036: small numbers are later ones.
constexpr std::int64_t kWrap = 1LL << 32;

std::uint64_t stamp_at(const std::string& message, std::size_t place) {
  std::uint64_t stamp = 0;
  for (std::size_t i = 0; i < 8; ++i) stamp = stamp << 8 | static_cast<unsigned char>(message[place + i]);
  return stamp;
}

WallTime time_of_stamp(std::uint64_t stamp) {
  auto seconds = static_cast<std::int64_t>(stamp >> 32);
  if (seconds < kWrap / 2) seconds += kWrap;
  return (seconds - kFrom1900To1970) * kSecond + static_cast<std::int64_t>((stamp & 0xffff'ffff) * kSecond >> 32);
}

}  // namespace

std::string sntp_question(WallTime sent) {
  std::string message(kMessageSize, '\0');
  message[0] = 4 << 3 | 3;  // version 4, from a client
  const auto seconds = static_cast<std::uint64_t>(sent / kSecond + kFrom1900To1970);
  const std::uint64_t stamp = seconds << 32 | (static_cast<std::uint64_t>(sent % kSecond) << 32) / kSecond;
  for (std::size_t i = 0; i < 8; ++i) message[kTransmit + i] = static_cast<char>(stamp >> (56 - 8 * i) & 0xff);
  return message;
}

Result<WallTime> sntp_lead(const std::string& question, const std::string& answer, WallTime received) {
  if (answer.size() < kMessageSize || (answer[0] & 7) != 4 ||
      stamp_at(answer, kOriginate) != stamp_at(question, kTransmit))
    return Error{ErrorCode::Malformed, "what came is no answer of a time server"};
  const unsigned stratum = static_cast<unsigned char>(answer[kStratum]);
  const std::string kiss = stratum == 0 ? answer.substr(kKissCode, 4) : "";
  if (kiss == "DENY" || kiss == "RSTR") return Error{ErrorCode::Refused, "the time server refuses this machine"};
  if (kiss == "RATE") return Error{ErrorCode::Busy, "the time server is asked too often"};
  const bool is_unset = (answer[0] >> 6 & 3) == 3 || stratum == 0 || stratum > kStratumMax ||
                        stamp_at(answer, kReceive) == 0 || stamp_at(answer, kTransmit) == 0;
  if (is_unset) return Error{ErrorCode::Malformed, "the time server does not know the time"};
  const WallTime there = time_of_stamp(stamp_at(answer, kReceive)) - time_of_stamp(stamp_at(question, kTransmit));
  const WallTime back = time_of_stamp(stamp_at(answer, kTransmit)) - received;
  return (there + back) / 2;
}

}  // namespace mendfs
