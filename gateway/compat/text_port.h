// A port for clients that send plain text, without line ends or lengths. One send is one request: it ends when nothing
// more comes for a moment, and a client sends nothing new before it has its answer. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/logger.h"
#include "env/byte_stream.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::gateway {

/// At most `size_max` bytes of the text, and no part of a character (UTF-8). Pure.
std::string_view cut_text(std::string_view text, std::size_t size_max);

class TextPort : public ByteHandler {
 public:
  /// Of a longer request only this and one more byte arrive.
  static constexpr std::size_t kRequestSizeMax = 8u << 20;

  TextPort(Loop& loop, Logger& log) : loop_(loop), log_(log) {}
  /// While it says so, all requests are refused as those of guests are.
  void close_while(std::function<Task<bool>()> is_closed) { is_closed_ = std::move(is_closed); }

 protected:
  /// Nothing: this is no request. The same one comes again if more of it arrives before the client has the answer.
  /// `own`: where the client has reached this port.
  virtual Task<std::optional<std::string>> answer(std::string request, Address own) = 0;

 private:
  Task<void> on_stream(std::unique_ptr<ByteStream> stream) final;
  Task<void> serve(ByteStream* stream);
  Task<Result<bool>> receive(ByteStream* stream, std::string* request, Time deadline);

  Loop& loop_;
  Logger& log_;
  std::function<Task<bool>()> is_closed_;
};

}  // namespace mendfs::gateway
