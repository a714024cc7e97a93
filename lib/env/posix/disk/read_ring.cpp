#include "env/posix/disk/read_ring.h"

#include <liburing.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstddef>
#include <utility>

#include "env/future.h"
#include "env/posix/system/posix_readiness.h"

namespace mendfs {
namespace {

/// Reads handed to the kernel with one call at most; any number may be under way.
constexpr unsigned kSubmitMax = 64;

/// The kernel finishes reads within the next system call of this thread, not by interrupting it (Linux 6.0). To have it
/// wait until it is asked (IORING_SETUP_DEFER_TASKRUN) is no quicker, and since Linux 6.13 it then carries on with 20
/// reads a call and gives no news while some are left.
constexpr unsigned kBestFlags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_COOP_TASKRUN;

struct Pending {
  std::shared_ptr<FileDescriptor> descriptor;
  Buffer target;
  Promise<int> promise;
};

}  // namespace

struct ReadRing::Parts : std::enable_shared_from_this<ReadRing::Parts> {
  explicit Parts(PosixLoop& l) : loop(l), news(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}
  ~Parts() {
    if (!is_open) return;
    watch.reset();
    while (under_way > 0) {
      (void)io_uring_submit_and_wait(&ring, 1);
      finish();
    }
    io_uring_queue_exit(&ring);
  }

  bool open() {
    if (!news.valid()) return false;
    is_open = io_uring_queue_init(kSubmitMax, &ring, kBestFlags) == 0 || io_uring_queue_init(kSubmitMax, &ring, 0) == 0;
    if (!is_open || io_uring_register_eventfd(&ring, news.get()) != 0) return false;
    watch = PosixReadiness(loop).watch(news.get(), [this] {
      eventfd_t count = 0;
      (void)::eventfd_read(news.get(), &count);
      finish();
    });
    return true;
  }

  void start(std::unique_ptr<Pending> read, std::uint64_t offset) {
    io_uring_sqe* entry = io_uring_get_sqe(&ring);
    while (entry == nullptr) {
      (void)io_uring_submit(&ring);
      finish();  // the kernel takes nothing more while too many answers wait
      entry = io_uring_get_sqe(&ring);
    }
    const std::span<std::byte> target = read->target.writable();
    io_uring_prep_read(entry, read->descriptor->get(), target.data(), static_cast<unsigned>(target.size()), offset);
    io_uring_sqe_set_data(entry, read.release());
    ++under_way;
    submit_soon();
  }

  void submit_soon() {
    if (std::exchange(is_submit_due, true)) return;
    loop.post([weak = weak_from_this()] {
      if (const std::shared_ptr<Parts> self = weak.lock()) self->submit();
    });
  }

  void submit() {
    is_submit_due = false;
    (void)io_uring_submit(&ring);
    // What the page cache has by now has been read already.
    finish();
    // The kernel is short of memory for the moment.
    if (io_uring_sq_ready(&ring) > 0) submit_soon();
  }

  /// Answers all reads that have ended.
  void finish() {
    io_uring_cqe* ended = nullptr;
    while (io_uring_peek_cqe(&ring, &ended) == 0) {
      const std::unique_ptr<Pending> read(static_cast<Pending*>(io_uring_cqe_get_data(ended)));
      const int result = ended->res;
      io_uring_cqe_seen(&ring, ended);
      --under_way;
      read->promise.set(result);
    }
  }

  PosixLoop& loop;
  FileDescriptor news;
  io_uring ring{};
  bool is_open = false;
  bool is_submit_due = false;
  std::size_t under_way = 0;
  std::unique_ptr<ReadWatch> watch;
};

ReadRing::ReadRing(PosixLoop& loop) : loop_(loop) {}
ReadRing::~ReadRing() = default;

bool ReadRing::works() {
  // Made by the first who asks: the kernel wants it used by the thread that made it.
  if (!std::exchange(is_made_, true)) {
    parts_ = std::make_shared<Parts>(loop_);
    if (!parts_->open()) parts_.reset();
  }
  return parts_ != nullptr;
}

Task<int> ReadRing::read(std::shared_ptr<FileDescriptor> descriptor, Buffer target, std::uint64_t offset) {
  auto pair = make_promise<int>(loop_);
  parts_->start(std::unique_ptr<Pending>(new Pending{std::move(descriptor), std::move(target), std::move(pair.first)}),
                offset);
  co_return co_await pair.second;
}

}  // namespace mendfs
