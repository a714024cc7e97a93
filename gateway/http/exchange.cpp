#include "gateway/http/exchange.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <chrono>
#include <cstring>
#include <limits>
#include <utility>

#include "gateway/http/date.h"

namespace mendfs::gateway {
namespace {

namespace beast_http = boost::beast::http;
using boost::system::error_code;

constexpr std::uint32_t kHeadSizeMax = 16u << 10;
constexpr std::size_t kReceivedSize = 32u << 10;
/// A head must have arrived this long after the last answer, or after the connection began.
constexpr Duration kHeadWaitMax = std::chrono::seconds(30);
/// A client that neither sends nor takes anything for so long is given up.
constexpr Duration kSilenceMax = std::chrono::seconds(30);
/// The rest of a body that nobody wants: up to so much is read, so that the connection can go on.
constexpr std::uint64_t kSkippedMax = 64u << 10;
/// For the last answer to arrive, before a client that goes on sending is cut off. Most look for an answer only once
/// they have sent all.
constexpr Duration kLingerMax = std::chrono::seconds(10);
/// Bytes up to so many travel together with the head.
constexpr std::size_t kTogetherMax = 64u << 10;
/// An answer of unknown size that has no more than this is sent with its size, a longer one in such chunks.
constexpr std::size_t kSentChunkSize = 256u << 10;
/// No body in chunks ends with less. Boost 1.74 asserts that it is given as much once it has seen the "0".
constexpr std::string_view kLastChunk = "0\r\n\r\n";

Buffer as_chunk(ByteView bytes) {
  return Buffer::copy_of(bytes_of(fmt::format("{:x}\r\n{}\r\n", bytes.size(), text_of(bytes))));
}

}  // namespace

Received::Received(ByteStream& stream) : stream_(stream), memory_(Buffer::allocate(kReceivedSize)) {}

void Received::take(std::size_t size) {
  begin_ += size;
  if (begin_ == end_) begin_ = end_ = 0;
}

Task<Result<std::size_t>> Received::wait(Time deadline) {
  if (begin_ > 0) {
    std::memmove(memory_.writable().data(), memory_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  }
  Result<std::size_t> size = co_await stream_.read(memory_.slice(end_, memory_.size() - end_), deadline);
  if (size) end_ += *size;
  co_return size;
}

struct Exchange::Syntax {
  beast_http::request_parser<beast_http::buffer_body> parser;
};

Exchange::Exchange(Loop& loop, ByteStream& stream, Received& received)
    : loop_(loop), stream_(stream), received_(received), syntax_(std::make_unique<Syntax>()) {
  syntax_->parser.header_limit(kHeadSizeMax);
  // Bodies are streams. "No limit" refuses them all in Boost 1.74.
  syntax_->parser.body_limit(std::numeric_limits<std::uint64_t>::max());
}

Exchange::~Exchange() = default;

Task<Result<std::optional<Refusal>>> Exchange::receive() {
  MENDFS_CO_TRY(std::optional<Refusal> refusal, co_await receive_head());
  if (refusal) co_return refusal;
  take_head();
  refusal = reason_to_refuse();
  if (refusal) keeps_alive_ = false;
  // HTTP needs no "100 Continue" for an empty body, but without it botocore misreads the answer to its next request.
  if (!refusal && is_body_read()) MENDFS_CO_TRY_VOID(co_await ask_for_body());
  co_return refusal;
}

/// Beast's own limit is one for each piece that it is given, so the bytes are counted here.
Task<Result<std::optional<Refusal>>> Exchange::receive_head() {
  const auto refuse = [](unsigned status, std::string sentence) {
    return std::optional(Refusal{status, std::move(sentence)});
  };
  const Time deadline = loop_.now() + kHeadWaitMax;
  std::size_t allowed = kHeadSizeMax;
  while (true) {
    error_code error = beast_http::error::need_more;
    const std::string_view text = received_.view().substr(0, allowed);
    // Some clients end a request with an empty line too many (RFC 9112, 2.2).
    std::size_t taken = 0;
    while (!syntax_->parser.got_some() && text.substr(taken).starts_with("\r\n")) taken += 2;
    const std::string_view rest = text.substr(taken);
    if (!rest.empty() && rest != "\r")
      taken += syntax_->parser.put(boost::asio::buffer(rest.data(), rest.size()), error);
    received_.take(taken);
    if (error && error != beast_http::error::need_more && error != beast_http::error::header_limit)
      co_return refuse(400, "This is no request of HTTP/1.1: " + error.message() + ".");
    if (syntax_->parser.is_header_done()) co_return std::optional<Refusal>();
    if (error == beast_http::error::header_limit || text.size() == allowed)
      co_return refuse(431, "The head of the request has more than 16 KiB.");
    allowed -= taken;
    const Result<std::size_t> size = co_await received_.wait(deadline);
    const bool has_some = !received_.view().empty() || syntax_->parser.got_some();
    if (size.code() == ErrorCode::Interrupted && has_some)
      co_return refuse(408, "The request did not arrive within 30 seconds.");
    if (!size) co_return size.error();
    if (*size == 0) co_return Error{ErrorCode::Unavailable, "the client has left"};
  }
}

void Exchange::take_head() {
  const auto& head = syntax_->parser.get();
  request_.method = std::string(head.method_string());
  Target target = split_target(std::string_view(head.target().data(), head.target().size()));
  request_.path = std::move(target.path);
  request_.query = std::move(target.query);
  // The host of a whole URL counts, whatever the field says.
  if (target.authority) request_.fields.push_back({"Host", *target.authority});
  for (const auto& field : head)
    if (!target.authority || field.name() != beast_http::field::host)
      request_.fields.push_back({std::string(field.name_string()), std::string(field.value())});
  request_.peer = stream_.peer();
  request_.own = stream_.own();
  request_.is_encrypted = stream_.is_encrypted();
  if (!syntax_->parser.chunked()) request_.body_size = syntax_->parser.content_length().value_or(0);
  body_left_ = request_.body_size.value_or(0);
  // HTTP/1.0 knows neither chunks (RFC 9112, 6.1) nor "100 Continue" (RFC 9110, 10.1.1).
  is_http_1_0_ = head.version() == 10;
  keeps_alive_ = syntax_->parser.keep_alive() && !(is_http_1_0_ && syntax_->parser.chunked());
  const std::string expect = request_.find("Expect").value_or("");
  must_ask_for_body_ = equals_in_any_case(expect, "100-continue") && !is_http_1_0_;
  syntax_->parser.eager(true);
}

/// What would be misunderstood is not taken.
std::optional<Refusal> Exchange::reason_to_refuse() const {
  if (!request_.path.starts_with('/')) return Refusal{400, "The request names no path."};
  const std::size_t host_count = syntax_->parser.get().count(beast_http::field::host);
  if (host_count > 1) return Refusal{400, "The request names more than one host."};
  if (host_count == 0 && !is_http_1_0_) return Refusal{400, "A request of HTTP/1.1 needs the field Host."};
  if (!equals_in_any_case(request_.find("Transfer-Encoding").value_or("chunked"), "chunked"))
    return Refusal{501, "The only Transfer-Encoding that is known here is \"chunked\"."};
  return std::nullopt;
}

bool Exchange::is_body_read() const { return request_.body_size ? body_left_ == 0 : syntax_->parser.is_done(); }

Task<Result<void>> Exchange::ask_for_body() {
  if (!std::exchange(must_ask_for_body_, false)) co_return Result<void>{};
  co_return co_await stream_.write(Buffer::copy_of(bytes_of("HTTP/1.1 100 Continue\r\n\r\n")), kSilenceMax);
}

Task<Result<std::size_t>> Exchange::read(Buffer room) {
  if (is_body_read() || room.empty()) co_return std::size_t{0};
  MENDFS_CO_TRY_VOID(co_await ask_for_body());
  Result<std::size_t> size = std::size_t{0};
  if (request_.body_size)
    size = co_await read_sized(std::move(room));
  else
    size = co_await read_chunked(std::move(room));
  if (!size) {
    keeps_alive_ = false;
    is_broken_ = size.code() != ErrorCode::Interrupted;
  }
  if (size && watcher_ != nullptr) watcher_->on_received(*size);
  if (size && check_sender_) MENDFS_CO_TRY_VOID(co_await check_sender_());
  co_return size;
}

/// What is not here yet goes from the socket to where it is wanted.
Task<Result<std::size_t>> Exchange::read_sized(Buffer room) {
  const std::size_t wanted = std::min<std::uint64_t>(room.size(), body_left_);
  std::size_t filled = std::min(wanted, received_.view().size());
  std::memcpy(room.writable().data(), received_.view().data(), filled);
  received_.take(filled);
  while (filled < wanted) {
    MENDFS_CO_TRY(const std::size_t size,
                  co_await stream_.read(room.slice(filled, wanted - filled), loop_.now() + kSilenceMax));
    if (size == 0) co_return Error{ErrorCode::Malformed, "the request ends before its body is whole"};
    filled += size;
  }
  body_left_ -= filled;
  co_return filled;
}

Task<Result<std::size_t>> Exchange::read_chunked(Buffer room) {
  auto& body = syntax_->parser.get().body();
  body.data = room.writable().data();
  body.size = room.size();
  body.more = true;
  while (!syntax_->parser.is_done()) {
    error_code error = beast_http::error::need_more;
    const std::string_view text = received_.view();
    if (text.size() >= kLastChunk.size())
      received_.take(syntax_->parser.put(boost::asio::buffer(text.data(), text.size()), error));
    if (error == beast_http::error::need_buffer || body.size == 0) break;
    if (!error || syntax_->parser.is_done()) continue;
    if (error != beast_http::error::need_more || received_.is_full())
      co_return Error{ErrorCode::Malformed, "the request's body is not in chunks as it says"};
    MENDFS_CO_TRY(const std::size_t size, co_await received_.wait(loop_.now() + kSilenceMax));
    if (size == 0) co_return Error{ErrorCode::Malformed, "the request ends before its body is whole"};
  }
  co_return room.size() - body.size;
}

void Exchange::make_head(unsigned status, std::vector<Field> fields) {
  MENDFS_ASSERT(!has_begun());
  keeps_alive_ = keeps_alive_ && !is_broken_ && can_skip_body();
  fields.insert(fields.end(), added_.begin(), added_.end());
  fields.push_back({"Date", write_date(second_of(loop_.wall_now()))});
  if (!keeps_alive_ || is_http_1_0_) fields.push_back({"Connection", keeps_alive_ ? "keep-alive" : "close"});
  head_ = write_head(status, fields);
  status_ = status;
  if (watcher_ != nullptr) watcher_->on_sent(0);
}

void Exchange::begin(unsigned status, std::vector<Field> fields, std::uint64_t size) {
  const bool has_size = status != 204 && status != 304;
  if (has_size) fields.push_back({"Content-Length", std::to_string(size)});
  make_head(status, std::move(fields));
  unsent_ = has_size && wants_body() ? size : 0;
}

Task<Result<void>> Exchange::write(Buffer bytes) {
  if (!wants_body()) co_return Result<void>{};
  MENDFS_ASSERT(bytes.size() <= unsent_);
  unsent_ -= bytes.size();
  if (watcher_ != nullptr) watcher_->on_sent(bytes.size());
  co_return co_await send(std::move(bytes));
}

Task<Result<void>> Exchange::send(Buffer bytes) {
  if (!head_.empty() && bytes.size() <= kTogetherMax) {
    Buffer both = Buffer::allocate(head_.size() + bytes.size());
    std::memcpy(both.writable().data(), head_.data(), head_.size());
    std::memcpy(both.writable().data() + head_.size(), bytes.data(), bytes.size());
    bytes = std::move(both);
    head_.clear();
  }
  MENDFS_CO_TRY_VOID(co_await send_head());
  const Result<void> written = co_await stream_.write(std::move(bytes), kSilenceMax);
  if (!written) is_broken_ = true;
  co_return written;
}

Task<Result<void>> Exchange::send_head() {
  if (head_.empty()) co_return Result<void>{};
  const Result<void> written = co_await stream_.write(Buffer::copy_of(bytes_of(head_)), kSilenceMax);
  head_.clear();
  if (!written) is_broken_ = true;
  co_return written;
}

Task<Result<void>> Exchange::answer(Reply reply) {
  begin(reply.status, std::move(reply.fields), reply.body.size());
  if (unsent_ == 0) co_return co_await send_head();
  co_return co_await write(Buffer::copy_of(bytes_of(reply.body)));
}

Task<Result<void>> Exchange::answer(unsigned status, std::vector<Field> fields, ByteSource& body) {
  const Buffer room = Buffer::allocate(kSentChunkSize);
  MENDFS_CO_TRY(std::size_t size, co_await body.read(room));
  if (size < room.size()) {
    begin(status, std::move(fields), size);
    co_return co_await write(room.slice(0, size));
  }
  begin_chunks(status, std::move(fields));
  while (size > 0 && wants_body()) {
    MENDFS_CO_TRY_VOID(co_await write_chunk(room.slice(0, size)));
    MENDFS_CO_TRY(size, co_await body.read(room));
  }
  co_return co_await end_chunks();
}

void Exchange::begin_chunks(unsigned status, std::vector<Field> fields) {
  // In HTTP/1.0 the end of the connection is that of the body.
  if (is_http_1_0_)
    keeps_alive_ = false;
  else
    fields.push_back({"Transfer-Encoding", "chunked"});
  make_head(status, std::move(fields));
  unsent_ = 1;  // at least, until the end
}

Task<Result<void>> Exchange::write_chunk(Buffer bytes) {
  if (!wants_body()) co_return Result<void>{};
  if (watcher_ != nullptr) watcher_->on_sent(bytes.size());
  Buffer piece = is_http_1_0_ ? Buffer::copy_of(bytes.view()) : as_chunk(bytes.view());
  co_return co_await send(std::move(piece));
}

Task<Result<void>> Exchange::end_chunks() {
  unsent_ = 0;
  if (is_http_1_0_ || !wants_body()) co_return Result<void>{};
  co_return co_await send(Buffer::copy_of(bytes_of(kLastChunk)));
}

bool Exchange::can_skip_body() const {
  return is_body_read() || (request_.body_size && body_left_ <= kSkippedMax && !must_ask_for_body_);
}

Task<bool> Exchange::finish() {
  if (!is_broken_) (void)co_await send_head();
  if (is_broken_ || unsent_ > 0) co_return false;  // the client sees that the answer is not whole
  if (keeps_alive_ && !is_body_read()) {
    const Result<std::size_t> skipped = co_await read_sized(Buffer::allocate(body_left_));
    co_return skipped.ok();
  }
  if (!keeps_alive_) co_await linger();
  co_return keeps_alive_;
}

/// Closing while the client sends would take the answer away before it has read it.
Task<void> Exchange::linger() {
  stream_.end();
  const Time deadline = loop_.now() + kLingerMax;
  const Buffer waste = Buffer::allocate(kReceivedSize);
  while (loop_.now() < deadline) {
    const Result<std::size_t> size = co_await stream_.read(waste, deadline);
    if (!size || *size == 0) break;
  }
}

}  // namespace mendfs::gateway
