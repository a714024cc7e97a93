// The two ioctls of `mend clone` (protocol/meta/clone_ioctl.h).
#include <cstring>
#include <string>

#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "protocol/meta/clone_ioctl.h"

namespace mendfs::fuse {
namespace {

using protocol::CloneIoctl;

/// An errno could not say why a clone is refused, so the ioctl succeeds and carries the reason.
Task<Result<CloneIoctl>> clone_or_refuse(client::Filesystem* filesystem, Uuid offer, client::HandleId target) {
  const Result<void> cloned = co_await filesystem->clone(offer, target);
  CloneIoctl answer;
  if (!cloned.ok()) {
    const std::string& message = cloned.error().message;
    const std::string why = message.empty() ? std::string(to_string(cloned.code())) : message;
    why.copy(answer.refusal.data(), answer.refusal.size() - 1);
  }
  co_return answer;
}

Task<Result<CloneIoctl>> make_offer(client::Filesystem* filesystem, client::HandleId source) {
  CloneIoctl answer;
  MENDFS_CO_TRY(answer.offer, filesystem->offer(source));
  co_return answer;
}

void reply_to_clone(fuse_req_t request, const CloneIoctl& answer) {
  fuse_reply_ioctl(request, 0, &answer, sizeof answer);
}

}  // namespace

bool take_clone_ioctl(fuse_req_t request, unsigned command, const fuse_file_info& file, const void* bytes,
                      std::size_t size) {
  const client::HandleId handle = file.fh;
  if (command == protocol::kOfferIoctl) {
    Requests::of(request).start(
        request, [handle](client::Filesystem& fs) { return make_offer(&fs, handle); }, reply_to_clone);
    return true;
  }
  if (command != protocol::kCloneIoctl || size != sizeof(CloneIoctl)) return false;
  CloneIoctl call;
  std::memcpy(&call, bytes, size);
  Requests::of(request).start(
      request, [&call, handle](client::Filesystem& fs) { return clone_or_refuse(&fs, call.offer, handle); },
      reply_to_clone);
  return true;
}

}  // namespace mendfs::fuse
