#include "gateway/compat/text_port.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/exceptions.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kAnswerSizeMax = 1024;
constexpr std::size_t kPieceSize = 64u << 10;
/// More than this may arrive in several packets.
constexpr std::size_t kPacketSize = 1024;
constexpr Duration kIdleMax = std::chrono::seconds(120);
constexpr Duration kTakeMax = std::chrono::seconds(30);
/// Ends the connection too: a browser that a foreign page sends here begins with such a request, and what comes after
/// it may look like one of ours.
constexpr const char* kNotUnderstood = "INVALID_REQUEST";
constexpr const char* kTooLate = "TIMEOUT_ERROR";
constexpr const char* kNotForGuests = "ACCESS_DENIED";

/// After so much silence a request of this size has ended. A busy machine may stop a client in the middle of a send
/// that does not fit into its kernel's memory.
Duration end_of_request(std::size_t size) { return std::chrono::milliseconds(size <= kPieceSize ? 10 : 100); }

Task<Result<void>> send_text(ByteStream* stream, std::string text) {
  return stream->write(Buffer::copy_of(bytes_of(cut_text(text, kAnswerSizeMax))), kTakeMax);
}

}  // namespace

std::string_view cut_text(std::string_view text, std::size_t size_max) {
  if (text.size() <= size_max) return text;
  const auto goes_on = [&](std::size_t at) { return (static_cast<unsigned char>(text[at]) & 0xc0) == 0x80; };
  while (size_max > 0 && goes_on(size_max)) --size_max;
  return text.substr(0, size_max);
}

/// Adds what begins to come before the deadline. Whether something came. Interrupted: nothing in time.
Task<Result<bool>> TextPort::receive(ByteStream* stream, std::string* request, Time deadline) {
  const Buffer room = Buffer::allocate(kPieceSize);
  bool has_come = false;
  while (true) {
    const Result<std::size_t> size = co_await stream->read(room, deadline);
    if (size.code() == ErrorCode::Interrupted && has_come) co_return true;
    if (!size) co_return size.error();
    if (*size == 0) co_return has_come;
    request->append(text_of(room.view()).substr(0, std::min(*size, kRequestSizeMax + 1 - request->size())));
    has_come = true;
    deadline = loop_.now() + end_of_request(request->size());
  }
}

Task<void> TextPort::on_stream(std::unique_ptr<ByteStream> stream) {
  try {
    co_await serve(stream.get());
  } catch (const std::exception& exception) {
    log_.error("a connection was ended reason=\"{}\"", error_from_exception(exception).message);
  }
}

Task<void> TextPort::serve(ByteStream* stream) {
  const bool is_guest = stream->is_guest();
  while (true) {
    std::string request;
    Result<bool> has_more = co_await receive(stream, &request, loop_.now() + kIdleMax);
    if (has_more.code() == ErrorCode::Interrupted) (void)co_await send_text(stream, kTooLate);
    if (!has_more || !*has_more) co_return;
    bool is_refused = is_guest;
    if (!is_refused && is_closed_) is_refused = co_await is_closed_();
    std::optional<std::string> text;
    while (!is_refused && has_more && *has_more) {
      text = co_await answer(request, stream->own());
      has_more = false;
      if (request.size() > kPacketSize) has_more = co_await receive(stream, &request, loop_.now());
    }
    std::string said = text.value_or(is_refused ? kNotForGuests : kNotUnderstood);
    const Result<void> sent = co_await send_text(stream, std::move(said));
    if (!sent || !text) co_return;
  }
}

}  // namespace mendfs::gateway
