#include "mirror/base/wire.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "env/future.h"

namespace mendfs::mirror {
namespace {

constexpr std::size_t kFrameFullAt = 256u << 10;
constexpr Duration kFrameWaitsMax = std::chrono::milliseconds(200);
/// Under a limit, a second's bytes go in so many writes.
constexpr std::uint64_t kWritesPerSecond = 20;
constexpr std::size_t kFailureSizeMax = 8192;
constexpr std::size_t kEmptyLinesMax = 100;

Error about_stream(const Error& error) { return {error.code, "the stream cannot be used: " + error.message}; }

/// sshd runs every command through the user's shell, so whatever its start files print arrives before the stream.
std::string explain_foreign_beginning(std::string_view bytes) {
  constexpr std::size_t kShownSizeMax = 100;
  bytes.remove_prefix(std::min(bytes.find_first_not_of("\r\n"), bytes.size() - 1));
  if (bytes.starts_with(kStreamMagic)) bytes = "\n";
  const std::string_view line = bytes.substr(0, std::min(bytes.find_first_of("\r\n"), kShownSizeMax));
  return ". Its first line is \"" + as_one_line(line) +
         "\". If it comes through ssh, the start files of the remote shell, such as ~/.bashrc, must print nothing";
}

}  // namespace

Error Wire::out_of_turn() {
  return about_stream({ErrorCode::Corruption, "it has a record that does not belong there"});
}

Task<Result<bool>> Wire::read_more() {
  MENDFS_CO_TRY(const std::string bytes, co_await pipe_.read());
  byte_count_ += bytes.size();
  const Result<void> fed = bytes.empty() ? reader_.finish() : reader_.feed(bytes, arrived_);
  const bool is_first = !std::exchange(has_read_, true);
  if (fed.ok()) co_return !bytes.empty();
  Error error = about_stream(fed.error());
  if (is_first && !kStreamMagic.starts_with(std::string_view(bytes).substr(0, kStreamMagic.size()))) {
    has_foreign_beginning_ = true;
    // A greeting often begins with an empty line, which can arrive before its text.
    std::string beginning = bytes;
    while (beginning.find_first_not_of("\r\n") == std::string::npos && beginning.size() < kEmptyLinesMax) {
      const Result<std::string> more = co_await pipe_.read();
      if (!more.ok() || more->empty()) break;
      beginning += *more;
    }
    error.message += explain_foreign_beginning(beginning);
  }
  co_return error;
}

Task<Result<Record>> Wire::next() {
  for (;;) {
    while (arrived_.empty()) {
      MENDFS_CO_TRY(const bool goes_on, co_await read_more());
      if (!goes_on) co_return about_stream({ErrorCode::Corruption, "it ends too early"});
    }
    Record record = std::move(arrived_.front());
    arrived_.pop_front();
    watch(record);
    if (const Failure* const failure = std::get_if<Failure>(&record))
      co_return Error{ErrorCode::Interrupted, as_one_line(failure->message.substr(0, kFailureSizeMax))};
    if (!std::holds_alternative<Total>(record)) co_return record;
  }
}

Task<Result<void>> Wire::expect_end() {
  for (bool goes_on = true; goes_on && arrived_.empty();) {
    MENDFS_CO_TRY(goes_on, co_await read_more());
  }
  if (!arrived_.empty()) co_return out_of_turn();
  co_return Result<void>();
}

Task<Result<void>> Wire::put(Record record) {
  watch(record);
  writer_.add(record);
  if (writer_.waiting_size() < kFrameFullAt && loop_.now() < written_at_ + kFrameWaitsMax) co_return Result<void>();
  co_return co_await write(writer_.take());
}

Task<Result<void>> Wire::put_now(Record record) {
  MENDFS_CO_TRY_VOID(co_await put(std::move(record)));
  co_return co_await write(writer_.take());
}

Task<Result<void>> Wire::end() { return write(writer_.end()); }

Task<Result<void>> Wire::write(std::string bytes) {
  const std::size_t most = bytes_per_second_ == 0 ? bytes.size() : bytes_per_second_ / kWritesPerSecond + 1;
  for (std::size_t done = 0; done < bytes.size(); done += most) {
    std::string part = bytes.substr(done, most);
    byte_count_ += part.size();
    if (bytes_per_second_ != 0) {
      if (loop_.now() < may_write_at_) co_await sleep_until(loop_, may_write_at_);
      const Duration takes(static_cast<std::int64_t>(part.size() * 1'000'000'000 / bytes_per_second_));
      may_write_at_ = std::max<Time>(may_write_at_, loop_.now() - kFrameWaitsMax) + takes;
    }
    Result<void> written = co_await pipe_.write(std::move(part));
    is_broken_ = !written.ok();
    if (is_broken_) co_return written;
  }
  written_at_ = loop_.now();
  co_return Result<void>();
}

Task<Error> Wire::fail(Error error) {
  if (error.code == ErrorCode::Interrupted) co_return error;
  if (!is_broken_) {
    Record failure = Failure{error.message};
    (void)co_await put_now(std::move(failure));
    co_return error;
  }
  const Result<Record> last = co_await next();
  const bool tells_why = last.code() == ErrorCode::Interrupted || (!last.ok() && has_foreign_beginning_);
  co_return tells_why ? last.error() : error;
}

}  // namespace mendfs::mirror
