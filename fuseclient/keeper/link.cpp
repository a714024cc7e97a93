#include "fuseclient/keeper/link.h"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "base/assert.h"
#include "protocol/common/fields.h"

namespace mendfs::fuse {

namespace {

constexpr std::size_t kLinkTextMax = 128U << 10;
constexpr std::size_t kLinkFilesMax = 2;

/// What sendmsg(2) and recvmsg(2) take, around some bytes.
struct Envelope {
  explicit Envelope(std::string& bytes) : part{bytes.data(), bytes.size()} {
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
  }
  iovec part;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(kLinkFilesMax * sizeof(int))> control{};
  msghdr header{};
};

}  // namespace

std::string pack_setup(const WorkerSetup& setup) {
  Packer packer(kPromisedLevel);
  packer.name_level();
  packer.put(setup);
  return packer.take();
}

Result<WorkerSetup> unpack_setup(std::string_view text) {
  if (level_of_packed(text) < kPromisedLevel)
    return Error{ErrorCode::NotSupported,
                 "a version of mendfs before 2.0.0 has started this mount: unmount it, and mount it again when all "
                 "servers are upgraded"};
  return unpack<WorkerSetup>(text);
}

void Link::send(Word word, const std::string& text, const std::vector<int>& files) const {
  MENDFS_ASSERT(files.size() <= kLinkFilesMax);
  std::string bytes = static_cast<char>(word) + text;
  Envelope envelope(bytes);
  const std::size_t size = files.size() * sizeof(int);
  envelope.header.msg_controllen = size == 0 ? 0 : CMSG_SPACE(size);
  if (cmsghdr* const rights = CMSG_FIRSTHDR(&envelope.header)) {
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(size);
    std::memcpy(CMSG_DATA(rights), files.data(), size);
  }
  (void)::sendmsg(socket_.get(), &envelope.header, MSG_NOSIGNAL | MSG_DONTWAIT);
}

bool Link::has_news() const {
  pollfd socket{.fd = socket_.get(), .events = POLLIN, .revents = 0};
  return ::poll(&socket, 1, 0) > 0;
}

std::optional<LinkMessage> Link::receive() const {
  std::string bytes(kLinkTextMax, '\0');
  Envelope envelope(bytes);
  ssize_t size = 0;
  // ECONNRESET: the other one has left something unread. Its last words are still to come.
  do {
    size = ::recvmsg(socket_.get(), &envelope.header, MSG_CMSG_CLOEXEC);
  } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
  if (size <= 0) return std::nullopt;
  LinkMessage message{static_cast<Word>(bytes[0]), bytes.substr(1, static_cast<std::size_t>(size) - 1), {}};
  if (const cmsghdr* const rights = CMSG_FIRSTHDR(&envelope.header)) {
    std::vector<int> files((rights->cmsg_len - CMSG_LEN(0)) / sizeof(int));
    std::memcpy(files.data(), CMSG_DATA(rights), files.size() * sizeof(int));
    for (const int file : files) message.files.emplace_back(file);
  }
  return message;
}

}  // namespace mendfs::fuse
