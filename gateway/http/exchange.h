// One request on its connection, and the answer to it. Bodies of any size pass through in pieces, in both directions;
// only the piece under way is in memory. The syntax of HTTP is Boost.Beast's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/byte_stream.h"
#include "env/loop.h"
#include "gateway/http/byte_source.h"
#include "gateway/http/message.h"

namespace mendfs::gateway {

/// What one connection has received and nobody has taken yet.
class Received {
 public:
  explicit Received(ByteStream& stream);

  std::string_view view() const { return text_of(memory_.view()).substr(begin_, end_ - begin_); }
  void take(std::size_t size);
  bool is_full() const { return end_ - begin_ == memory_.size(); }
  /// Waits for more: how much has come. 0: no more will. Errors as ByteStream::read().
  Task<Result<std::size_t>> wait(Time deadline);

 private:
  ByteStream& stream_;
  Buffer memory_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

/// Why a request is not taken at all.
struct Refusal {
  unsigned status = 0;
  std::string sentence;
};

class Exchange final : public ByteSource {
 public:
  /// Hears how the bodies pass. The beginning of the answer counts as no bytes sent.
  class Watcher {
   public:
    virtual ~Watcher() = default;
    virtual void on_received(std::size_t size) = 0;
    virtual void on_sent(std::size_t size) = 0;
  };

  Exchange(Loop& loop, ByteStream& stream, Received& received);
  ~Exchange() override;

  /// Waits for a request. An error: the client has left, or has been silent for too long. A refusal is to be answered,
  /// and the connection ends after that.
  Task<Result<std::optional<Refusal>>> receive();
  const Request& request() const { return request_; }
  /// As ByteStream::is_guest().
  bool is_from_guest() { return stream_.is_guest(); }

  /// Null: nobody.
  void watch(Watcher* watcher) { watcher_ = watcher; }
  /// A body may take any time to come. read() calls `check` after each piece, and fails if that does.
  using Check = std::function<Task<Result<void>>()>;
  void check_sender(Check check) { check_sender_ = std::move(check); }

  /// Of the request's body.
  Task<Result<std::size_t>> read(Buffer room) override;
  std::uint64_t size_min() const override { return body_left_; }

  /// Whichever answer is given has this field too.
  void add_to_answer(Field field) { added_.push_back(std::move(field)); }
  /// The whole answer.
  Task<Result<void>> answer(Reply reply);
  /// The same with all that `body` has; nobody needs to know how much that is. If it fails before the answer has begun,
  /// another one can be given. After that the client sees that the answer is not whole.
  Task<Result<void>> answer(unsigned status, std::vector<Field> fields, ByteSource& body);
  /// The head of an answer whose `size` bytes follow by write(). To HEAD there is no more to say: see wants_body().
  void begin(unsigned status, std::vector<Field> fields, std::uint64_t size);
  Task<Result<void>> write(Buffer bytes);
  /// The same for an answer of unknown size, which is whole after end_chunks(). No chunk is empty.
  void begin_chunks(unsigned status, std::vector<Field> fields);
  Task<Result<void>> write_chunk(Buffer bytes);
  Task<Result<void>> end_chunks();
  bool has_begun() const { return status_ != 0; }
  /// Of the answer; 0 before it begins.
  unsigned status() const { return status_; }
  bool wants_body() const { return request_.method != "HEAD"; }

  /// Sends what is left to send. Whether the connection can take another request.
  Task<bool> finish();

 private:
  struct Syntax;

  Task<Result<std::optional<Refusal>>> receive_head();
  void take_head();
  std::optional<Refusal> reason_to_refuse() const;
  void make_head(unsigned status, std::vector<Field> fields);
  Task<Result<void>> send(Buffer bytes);
  Task<Result<std::size_t>> read_sized(Buffer room);
  Task<Result<std::size_t>> read_chunked(Buffer room);
  Task<Result<void>> ask_for_body();
  Task<Result<void>> send_head();
  bool is_body_read() const;
  /// What the client still sends of the body is little enough to be read and forgotten.
  bool can_skip_body() const;
  Task<void> linger();

  Loop& loop_;
  ByteStream& stream_;
  Received& received_;
  std::unique_ptr<Syntax> syntax_;  // Beast's headers take seconds to compile
  Request request_;
  std::vector<Field> added_;
  Watcher* watcher_ = nullptr;
  Check check_sender_;
  std::uint64_t body_left_ = 0;  // if its size is known
  bool is_http_1_0_ = false;
  bool must_ask_for_body_ = false;  // Expect: 100-continue
  unsigned status_ = 0;
  bool keeps_alive_ = false;
  std::string head_;  // to be sent with the first bytes
  std::uint64_t unsent_ = 0;
  bool is_broken_ = false;
};

}  // namespace mendfs::gateway
