#include "client/ops/cloner.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>

#include "block/checksum.h"
#include "client/base/errors.h"

namespace mendfs::client {
namespace {

/// A smaller file is copied in less time than a clone's syncs take.
constexpr std::uint64_t kClonedSizeMin = 1u << 20;
/// The kernel asks for less than 4 GiB at a time, older ones for less than 2. So a request of this size stands for the
/// whole file.
constexpr std::uint64_t kLargePiece = 1u << 30;
/// The answer to the kernel has 32 bits.
constexpr std::uint64_t kClonedPieceMax = UINT32_MAX & ~std::uint64_t{0xfff};

/// The numbers are hashed, because some hundred raw ones would let somebody predict the next.
std::uint64_t make_secret(Random& random) {
  const std::array<std::uint64_t, 2> drawn{random.next(), random.next()};
  const Digest digest = sha256(std::as_bytes(std::span(drawn)));
  std::uint64_t secret = 0;
  std::memcpy(&secret, digest.data(), sizeof secret);
  return secret;
}

}  // namespace

Result<Uuid> Cloner::offer(HandleId source) {
  MENDFS_TRY(const std::shared_ptr<Handle> handle, handles_.find(source));
  if (!handle->flags.read) return Error{ErrorCode::AccessDenied, "the source is not open for reading"};
  if (!handle->secret) handle->secret = make_secret(random_);
  return Uuid{source, *handle->secret};
}

Task<Result<void>> Cloner::clone(Uuid offer, HandleId target, protocol::CloneUse use) {
  MENDFS_CO_TRY_VOID(check_writable(options_));
  const Result<std::shared_ptr<Handle>> source = handles_.find(offer.high);
  if (!source || (*source)->secret != offer.low)
    co_return Error{ErrorCode::InvalidArgument, "both files must be named in the same mount"};
  MENDFS_CO_TRY(std::shared_ptr<Handle> to, handles_.find(target));
  protocol::CloneRequest request;
  request.source = (*source)->file->inode;
  request.use = use;
  Task<Result<void>> work = submit(*source, std::move(to), request);
  co_return co_await background_.run(std::move(work));
}

Task<std::optional<std::uint64_t>> Cloner::clone_piece(FilePlace from, FilePlace to, std::uint64_t size) {
  const Result<std::shared_ptr<Handle>> source = handles_.find(from.handle);
  const Result<std::shared_ptr<Handle>> target = handles_.find(to.handle);
  if (!options_.clones || options_.read_only || !source || !target || from.offset != to.offset) co_return std::nullopt;
  const File file = (*target)->file;
  const std::uint64_t source_size = (*source)->file->size();
  if (source_size < kClonedSizeMin || to.offset >= source_size || to.offset != file->size() ||
      size < std::min(source_size - to.offset, kLargePiece) || (*source)->file->use().writer_count > 0)
    co_return std::nullopt;

  protocol::CloneRequest request;
  request.source = (*source)->file->inode;
  request.size = to.offset + std::min(size, kClonedPieceMax);
  if (to.offset > 0) {
    const std::optional<Handle::Cloned>& before = (*target)->cloned;
    if (!before || before->source != request.source || before->write_count != file->writes().change_count())
      co_return std::nullopt;
    request.source_change = before->source_change;
    request.target_change = before->target_change;
  }
  Task<Result<void>> work = submit(*source, *target, request);
  const Result<void> cloned = co_await background_.run(std::move(work));
  if (!cloned) co_return std::nullopt;
  co_return std::min(file->size(), request.size) - std::min(file->size(), to.offset);
}

Task<Result<void>> Cloner::submit(std::shared_ptr<Handle> source, std::shared_ptr<Handle> target,
                                  protocol::CloneRequest request) {
  const File file = target->file;
  if (!target->flags.write) co_return Error{ErrorCode::AccessDenied, "the target is not open for writing"};
  // The source may be among the closed files that are not reported yet.
  co_await reporter_.report_closed();
  // The report of the source's close may be under way, and must not be overtaken.
  (void)co_await source->file->metadata.lock();
  MENDFS_CO_TRY_VOID(co_await reporter_.ensure_mark(file));
  const Mutex::Lock lock = co_await file->metadata.lock();
  const FileWrites& writes = file->writes();
  if (writes.has_queued() || writes.has_given_up() || writes.end() > 0)
    co_return Error{ErrorCode::InvalidArgument, "the target is not empty"};
  const std::uint64_t write_count = writes.change_count();
  request.inode = file->inode;
  // What is written meanwhile comes after the clone.
  std::optional<Writer::Pause> pause(std::in_place, file);
  protocol::CloneRequest message = request;
  const MetaClient::Condition have_locks = [source, target]() -> Result<void> {
    MENDFS_TRY_VOID(source->check_lock());
    return target->check_lock();
  };
  const auto answer = co_await meta_.call(message, file->inode, &have_locks);
  pause.reset();
  if (answer) {
    const protocol::Attributes& now = answer->reply.attributes;
    file->learn(now, answer->change.epoch);
    if (now.size > 0) Reporter::record_clone(file);
    target->cloned = {request.source, answer->reply.source_change, now.content_change, write_count};
    cache_.forget_given(file->inode);
    kernel_.kept_pages.forget(file->inode);
  }
  writer_.send_now(file);
  if (!answer) co_return answer.error();
  co_return Result<void>();
}

}  // namespace mendfs::client
