#include "env/sntp.h"

#include <catch2/catch.hpp>

#include "env/clock_sync.h"

using namespace mendfs;

namespace {

constexpr WallTime kSecond = 1'000'000'000;
constexpr WallTime kNow = 1'785'000'000 * kSecond + 250'000'000;

/// As a time server answers that is `lead` ahead and takes no time.
std::string answer_to(const std::string& question, WallTime at, WallTime lead) {
  const std::string stamp = sntp_question(at + lead).substr(40);
  std::string answer = question;
  answer[0] = 4 << 3 | 4;
  answer[1] = 2;
  answer.replace(24, 8, question.substr(40)).replace(32, 8, stamp).replace(40, 8, stamp);
  return answer;
}

}  // namespace

TEST_CASE("The lead of a time server is what is left without the way", "[sntp]") {
  const std::string question = sntp_question(kNow);
  for (const WallTime lead : {0 * kSecond, 3 * kSecond, -7 * kSecond, 400'000'000 * kSecond}) {
    const Result<WallTime> found =
        sntp_lead(question, answer_to(question, kNow + kSecond / 10, lead), kNow + kSecond / 5);
    REQUIRE(found.ok());
    CHECK(std::abs(*found - lead) < 10);
  }
}

TEST_CASE("What is no answer of a time server is refused", "[sntp]") {
  const std::string question = sntp_question(kNow);
  const std::string answer = answer_to(question, kNow, 0);
  CHECK(sntp_lead(question, answer.substr(0, 47), kNow).code() == ErrorCode::Malformed);
  CHECK(sntp_lead(question, question, kNow).code() == ErrorCode::Malformed);
  CHECK(sntp_lead(sntp_question(kNow + 1000), answer, kNow).code() == ErrorCode::Malformed);
  std::string unset = answer;
  unset[0] = static_cast<char>(3 << 6 | 4 << 3 | 4);
  CHECK(sntp_lead(question, unset, kNow).code() == ErrorCode::Malformed);
}

TEST_CASE("A time server says when it has no time to give", "[sntp]") {
  const std::string question = sntp_question(kNow);
  const auto code_of = [&](char stratum, const char* kiss) {
    std::string answer = answer_to(question, kNow, 0).replace(12, 4, kiss);
    answer[1] = stratum;
    return sntp_lead(question, answer, kNow).code();
  };
  CHECK(code_of(0, "DENY") == ErrorCode::Refused);
  CHECK(code_of(0, "RSTR") == ErrorCode::Refused);
  CHECK(code_of(0, "RATE") == ErrorCode::Busy);
  CHECK(code_of(0, "INIT") == ErrorCode::Malformed);
  CHECK(code_of(16, "LOCL") == ErrorCode::Malformed);
  CHECK(code_of(15, "DENY") == ErrorCode::Ok);  // there it is the address of a server
}

TEST_CASE("Clocks differ only by what the way of the answers cannot explain", "[clock]") {
  const ClockLook metaserver{.begun = 0, .ended = 2'000'000, .shown = 1'000'000};
  CHECK(clock_lead_ms({.begun = 0, .ended = 4'000'000, .shown = 5'000'000}, metaserver) == 0);
  CHECK(clock_lead_ms({.begun = 0, .ended = 4'000'000, .shown = 64'000'000}, metaserver) == Approx(59));
  CHECK(clock_lead_ms({.begun = 0, .ended = 4'000'000, .shown = -60'000'000}, metaserver) == Approx(-59));
}
