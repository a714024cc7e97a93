#include "fuseclient/requests/session.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <linux/fuse.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "fuseclient/requests/operations.h"
#include "fuseclient/system/convert.h"
#include "fuseclient/system/own_descriptors.h"

namespace mendfs::fuse {
namespace {

/// The kernel's default of 12 lets twelve reads that wait for a server stop all others.
constexpr unsigned kBackgroundMax = 512;
constexpr unsigned kCongestionThreshold = 384;

void init(void* session, fuse_conn_info* connection) {
  connection->max_write = kRequestSizeMax;
  connection->max_readahead = kRequestSizeMax;
  connection->max_background = kBackgroundMax;
  connection->congestion_threshold = kCongestionThreshold;
  constexpr unsigned kWanted = FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO | FUSE_CAP_PARALLEL_DIROPS |
                               FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_EXPORT_SUPPORT |
                               FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK |
                               FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS | FUSE_CAP_IOCTL_DIR;
  // Everything else stays off. AUTO_INVAL_DATA: dropping pages because of a new mtime waits for those that are being
  // read. ATOMIC_O_TRUNC and HANDLE_KILLPRIV: the kernel asks for these as changes of attributes, which are logged.
  // WRITEBACK_CACHE: write(2) would return before anybody has the bytes.
  connection->want = connection->capable & kWanted;
  static_cast<Session*>(session)->agree(connection->proto_minor, connection->capable);
}

fuse_lowlevel_ops operations() {
  fuse_lowlevel_ops operations{};
  operations.init = init;
  add_name_operations(operations);
  add_attribute_operations(operations);
  add_directory_operations(operations);
  add_file_operations(operations);
  add_lock_operations(operations);
  add_xattr_operations(operations);
  return operations;
}

}  // namespace

Requests& Requests::of(fuse_req_t request) { return Session::of(request).requests(); }

Result<std::unique_ptr<Session>> Session::open(SessionDevice device, const std::string& init,
                                               const MountOptions& options, SessionParts parts, SessionEvents events) {
  std::unique_ptr<Session> session(new Session(parts, std::move(events)));
  session->device_ = std::move(device);
  session->began_read_only_ = options.read_only;
  std::string program = "fuseclient";
  std::array<char*, 2> words = {program.data(), nullptr};
  fuse_args arguments = FUSE_ARGS_INIT(1, words.data());
  const fuse_lowlevel_ops table = operations();
  session->session_ = fuse_session_new(&arguments, &table, sizeof table, session.get());
  fuse_opt_free_args(&arguments);
  if (session->session_ == nullptr) return Error{ErrorCode::Io, "libfuse cannot begin a session"};
  fuse_custom_io io{};
  io.read = &Session::read_request;
  io.writev = &Session::answer;
  if (const int error = fuse_session_custom_io(session->session_, &io, session->device_.requests); error != 0)
    return error_from_errno(-error, "take over /dev/fuse");
  if (init.empty()) return session;
  // libfuse refuses all until it has seen that request. The kernel goes by the first worker's answer.
  session->is_replaying_init_ = true;
  session->replayed_.push_back(init);
  session->receive_one();
  session->is_replaying_init_ = false;
  return session;
}

void Session::set_root(RootFolder root) {
  root_ = root;
  std::vector<int> kept = device_.of_the_loop;
  kept.push_back(device_.notifications);
  std::erase(kept, device_.requests);
  invalidator_ =
      std::make_unique<Invalidator>(session_, device_.notifications, root, [kept] { keep_only_descriptors(kept); });
}

void Session::let_wait(Duration timeout, WaitingRoom::OnRelease on_release) {
  waiting_room_.emplace(loop_, timeout, !has_root(), std::bind_front(&Session::answer_raw, this),
                        std::move(on_release));
  listen();
}

void Session::serve(const std::vector<std::string>& parked) {
  if (waiting_room_) replayed_ = waiting_room_->leave();
  waiting_room_.reset();
  replayed_.insert(replayed_.begin(), parked.begin(), parked.end());
  for (std::size_t left = replayed_.size(); left > 0; --left) receive_one();
  listen();
}

void Session::listen() {
  if (!watch_) watch_ = readiness_.watch(device_.requests, [this] { receive_one(); });
}

ssize_t Session::read_request(int device, void* buffer, std::size_t size, void* session) {
  Session& self = *static_cast<Session*>(session);
  std::deque<std::string>& replayed = self.replayed_;
  if (replayed.empty()) return self.device_.last_request.read(device, buffer, size);
  const std::size_t copied = replayed.front().copy(static_cast<char*>(buffer), size);
  replayed.pop_front();
  return static_cast<ssize_t>(copied);
}

void Session::answer_raw(std::uint64_t unique, int error, std::string_view body) {
  fuse_out_header header{
      .len = static_cast<std::uint32_t>(sizeof(fuse_out_header) + body.size()), .error = -error, .unique = unique};
  std::array<iovec, 2> parts{{{&header, sizeof header}, {const_cast<char*>(body.data()), body.size()}}};
  (void)answer(device_.requests, parts.data(), static_cast<int>(parts.size()), this);
}

/// libfuse 3.14 knows FUSE_CAP_PARALLEL_DIROPS and never tells the kernel, which then lets one lookup at a time into a
/// directory, and nobody kill those that wait.
ssize_t Session::answer(int device, iovec* parts, int count, void* session) {
  Session& self = *static_cast<Session*>(session);
  const auto& header = *static_cast<const fuse_out_header*>(parts[0].iov_base);
  // Other threads send notifications too, and must change nothing of the session.
  if (header.unique == 0) return ::writev(self.device_.notifications, parts, count);
  self.calls_.answered(header, self.loop_.now());
  bool& is_wanted = self.wants_parallel_lookups_;
  constexpr std::size_t kFlagsEnd = offsetof(fuse_init_out, flags) + sizeof(fuse_init_out::flags);
  if (is_wanted && count > 1 && parts[1].iov_len >= kFlagsEnd)
    static_cast<fuse_init_out*>(parts[1].iov_base)->flags |= FUSE_PARALLEL_DIROPS;
  is_wanted = false;
  if (self.is_replaying_init_ || self.lock_waits_.parks(header)) return header.len;
  return ::writev(device, parts, count);
}

void Session::receive_one() {
  fuse_buf& buffer = buffers_.next();
  const int size = fuse_session_receive_buf(session_, &buffer);
  if (size > 0) carry_out(buffer, {static_cast<const char*>(buffer.mem), static_cast<std::size_t>(size)});
  if (size > 0 || size == -EAGAIN || size == -EINTR) return;
  // Unmounted, or so broken that the kernel will not be heard of again.
  watch_.reset();
  events_.on_ended();
}

void Session::carry_out(fuse_buf& buffer, std::string_view request) {
  if (waiting_room_ && waiting_room_->take(request)) return;
  auto& header = *static_cast<fuse_in_header*>(buffer.mem);
  calls_.received(header, loop_.now());
  if (must_not_be_repeated(request)) {
    requests_.second_opens().record_refusal(static_cast<pid_t>(header.pid), SecondOpens::Asked::SomethingElse,
                                            ErrorCode::Io);
    return answer_raw(header.unique, EIO, {});
  }
  if (header.opcode == FUSE_INIT && !is_replaying_init_) events_.on_ready(std::string(request));
  // The dead worker may have taken the handle from the ledger. Too few writers would let a close skip its error.
  if (header.opcode == FUSE_RELEASE && is_resent(header))
    opened(header.nodeid, static_cast<int>(body_of<fuse_release_in>(request).flags));
  lock_waits_.received(request);
  root_.translate(header);
  fuse_session_process_buf(session_, &buffer);
}

bool Session::is_more_waiting() const {
  pollfd device{.fd = fuse_session_fd(session_), .events = POLLIN, .revents = 0};
  return ::poll(&device, 1, 0) > 0;
}

}  // namespace mendfs::fuse
