#include "mend/sites/descriptor_pipe.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <memory>
#include <utility>

#include "env/future.h"

namespace mendfs::mend {
namespace {

constexpr int kPipeBufferSize = 1 << 20;

/// Whoever shares the descriptor may have made it one that does not wait.
bool is_worth_repeating(int descriptor, short event) {
  if (errno != EAGAIN) return errno == EINTR;
  pollfd wish{descriptor, event, 0};
  return ::poll(&wish, 1, -1) >= 0 || errno == EINTR;
}

Result<std::string> read_descriptor(int descriptor) {
  std::string bytes(kPipeBufferSize, '\0');
  ssize_t size = 0;
  do {
    size = ::read(descriptor, bytes.data(), bytes.size());
  } while (size < 0 && is_worth_repeating(descriptor, POLLIN));
  if (size < 0) return error_from_errno(errno, "the stream cannot be read");
  bytes.resize(size);
  return bytes;
}

Result<std::string> write_descriptor(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::write(descriptor, bytes.data(), bytes.size());
    if (size < 0 && errno == EPIPE) return Error{ErrorCode::Unavailable, "nobody reads the stream any more"};
    if (size < 0 && !is_worth_repeating(descriptor, POLLOUT))
      return error_from_errno(errno, "the stream cannot be written");
    if (size > 0) bytes.remove_prefix(size);
  }
  return std::string();
}

}  // namespace

DescriptorPipe::DescriptorPipe(Loop& loop, int in, int out) : loop_(loop), in_(in), out_(out), threads_(loop) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  for (const int descriptor : {in, out}) (void)::fcntl(descriptor, F_SETPIPE_SZ, kPipeBufferSize);
}

Task<Result<std::string>> DescriptorPipe::call(std::function<Result<std::string>()> work) {
  auto pair = make_promise<Result<std::string>>(loop_);
  const auto result = std::make_shared<Result<std::string>>(std::string());
  threads_.run([result, run = std::move(work)] { *result = run(); },
               [result, promise = pair.first] { promise.set(std::move(*result)); });
  co_return co_await pair.second;
}

Task<Result<std::string>> DescriptorPipe::read() {
  std::function<Result<std::string>()> work = [in = in_] { return read_descriptor(in); };
  Result<std::string> bytes = co_await call(std::move(work));
  has_ended_ = has_ended_ || (bytes.ok() && bytes->empty());
  co_return bytes;
}

Task<Result<void>> DescriptorPipe::write(std::string bytes) {
  std::function<Result<std::string>()> work = [out = out_, all = std::move(bytes)] {
    return write_descriptor(out, all);
  };
  const Result<std::string> written = co_await call(std::move(work));
  has_ended_ = has_ended_ || written.code() == ErrorCode::Unavailable;
  if (!written.ok()) co_return written.error();
  co_return Result<void>();
}

}  // namespace mendfs::mend
