#include "metaserver/migrate/file_mover.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/page_size.h"
#include "base/rare.h"
#include "client/filesystem.h"
#include "env/network.h"
#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

using client::HandleId;
using client::OpenFlags;

/// As people see it among the mounts.
constexpr const char* kMoverName = "the metaserver, which migrates files after \"mend set\"";
/// For a dataserver. Then the file has to wait, and others are moved.
constexpr auto kMoverPatience = std::chrono::seconds(30);
/// Read, hashed and written at once: the names of others wait for no more than that.
constexpr std::uint64_t kMovedPieceSize = 128u << 10;

std::uint64_t moved_piece_size(HandleId to) {
  const std::uint64_t block_size = client::block_size_of(to);
  return std::min(kMovedPieceSize, page_size((kMovedPieceSize + block_size - 1) / block_size) * block_size);
}

bool is_only_zeros(ByteView bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](std::byte byte) { return byte == std::byte{0}; });
}

std::size_t size_without_last_zeros(ByteView bytes) {
  std::size_t size = bytes.size();
  while (size > 0 && bytes[size - 1] == std::byte{0}) --size;
  return size;
}

/// Closes a file at its end.
class OpenHandle {
 public:
  OpenHandle(client::Filesystem& filesystem, HandleId id) : filesystem_(filesystem), id_(id) {}
  OpenHandle(const OpenHandle&) = delete;
  OpenHandle& operator=(const OpenHandle&) = delete;
  ~OpenHandle() { filesystem_.release(id_); }

 private:
  client::Filesystem& filesystem_;
  HandleId id_;
};

}  // namespace

FileMover::FileMover(Leading& leading, CutTeller& cuts, SessionKeeper& sessions)
    : leading_(leading), cuts_(cuts), sessions_(sessions), mounting_(leading.loop) {}

FileMover::~FileMover() = default;

Task<void> FileMover::begin() {
  const Result<std::vector<OpenSessionInfo>> open = leading_.names.open_sessions();
  if (!open.ok()) co_return;
  for (const OpenSessionInfo& session : *open)
    if (session.client_kind == answers::ClientKind::Migration) (void)co_await sessions_.close(session.session);
  // A restore may have taken write marks. After this time, each mount has set them again or has lost its session.
  const Result<bool> are_back = leading_.names.are_marks_back();
  if (!are_back.ok() || !*are_back) co_await sleep_for(leading_.loop, timing::kSessionLease + timing::kSessionRenew);
}

Task<Result<void>> FileMover::mount() {
  const Mutex::Lock lock = co_await mounting_.lock();
  if (filesystem_ != nullptr) co_return Result<void>();
  client::Options options;
  MENDFS_CO_TRY(Address self, parse_address(leading_.incarnation.self));
  options.metaservers.push_back(std::move(self));
  options.client_name = kMoverName;
  options.client_kind = answers::ClientKind::Migration;
  options.timeout = kMoverPatience;
  options.noatime = true;
  options.audit = false;
  auto filesystem = std::make_unique<client::Filesystem>(leading_.loop, leading_.env.network, leading_.env.random,
                                                         leading_.env.log, std::move(options));
  MENDFS_CO_TRY_VOID(co_await filesystem->mount());
  filesystem_ = std::move(filesystem);
  co_return Result<void>();
}

Task<void> FileMover::rest() {
  if (filesystem_ == nullptr) co_return;
  co_await filesystem_->unmount(leading_.loop.now() + timing::kUnmountDrain);
  filesystem_.reset();
}

Task<Result<std::uint64_t>> FileMover::used_size(protocol::Attributes file) {
  if (!protocol::may_have_holes(file.mode)) co_return file.size;
  MENDFS_CO_TRY_VOID(co_await mount());
  // A new mount is not connected yet, and counts as data what no dataserver tells it of.
  const Time deadline = leading_.loop.now() + timing::kConnectTimeout;
  for (;;) {
    const std::uint64_t used = co_await filesystem_->used_size(file);
    if (used < file.size || leading_.loop.now() >= deadline) co_return used;
    co_await sleep_for(leading_.loop, timing::kListsLookEvery);
  }
}

Task<Result<void>> FileMover::move(InodeNumber inode, RingNumber ring, std::uint32_t stripe_blocks) {
  MENDFS_CO_TRY(const std::vector<SessionId> writers, leading_.names.writers(inode));
  if (!writers.empty()) co_return Error{ErrorCode::Busy, "it is open for writing"};
  MENDFS_CO_TRY(const protocol::Attributes before, leading_.names.attributes(inode));
  MENDFS_CO_TRY_VOID(co_await mount());
  Command::Body body = MakeCopy{.of = inode, .ring = ring, .stripe_blocks = stripe_blocks};
  const Result<Outcome> made = co_await leading_.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(made));
  MENDFS_CO_TRY(const protocol::Attributes target, unpack<protocol::Attributes>(made->body));
  OpenFlags writing;
  writing.read = false;
  writing.write = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem_->open_found(target.inode, writing));
  const OpenHandle handle(*filesystem_, opened.handle);
  MENDFS_CO_TRY_VOID(co_await copy(inode, opened.handle));
  body = MoveData{.inode = inode, .copy = target.inode, .change = before.change};
  const Result<void> refused = co_await leading_.commit(std::move(body));
  if (refused.code() == ErrorCode::Stale) co_return Error{ErrorCode::Busy, refused.error().message};
  if (!refused.ok()) co_return refused;
  sessions_.forget_orphan(target.inode);
  cuts_.tell_deletion(target.inode);
  cuts_.tell_cut(inode);
  co_return Result<void>();
}

/// Durable afterwards, and as long as the file with its strays.
Task<Result<void>> FileMover::copy(InodeNumber from, HandleId to) {
  OpenFlags reading;
  reading.noatime = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem_->open_found(from, reading));
  const OpenHandle handle(*filesystem_, opened.handle);
  const Zeros zeros = protocol::may_have_holes(opened.attributes.mode) ? Zeros::AreHoles : Zeros::AreData;
  MENDFS_CO_TRY_VOID(co_await copy_data(opened.handle, to, zeros));
  if ((opened.attributes.mode & protocol::kHasStrays) != 0)
    MENDFS_CO_TRY_VOID(co_await copy_strays(opened.handle, to, opened.attributes.size));
  MENDFS_CO_TRY_VOID(co_await filesystem_->flush(to));
  co_return co_await filesystem_->fsync(to, true);
}

/// Holes stay holes. Where a dataserver was too slow to say that there is one, zeros are read.
Task<Result<void>> FileMover::copy_data(HandleId from, HandleId to, Zeros zeros) {
  const Error cut{ErrorCode::Busy, "it was truncated while it was copied"};
  for (std::uint64_t at = 0;;) {
    MENDFS_CO_TRY(const std::optional<std::uint64_t> data, co_await filesystem_->seek(from, at, client::SeekTo::Data));
    if (!data) co_return Result<void>();
    MENDFS_CO_TRY(const std::optional<std::uint64_t> end,
                  co_await filesystem_->seek(from, *data, client::SeekTo::Hole));
    if (!end) co_return cut;
    for (at = *data; at < *end;) {
      const auto size = static_cast<std::uint32_t>(std::min(moved_piece_size(to), *end - at));
      MENDFS_CO_TRY(Buffer bytes, co_await filesystem_->read(from, at, size));
      if (bytes.empty()) co_return cut;
      const std::uint64_t offset = std::exchange(at, at + bytes.size());
      // The dataservers are asked again: the hole may go on for terabytes.
      if (zeros == Zeros::AreHoles && is_only_zeros(bytes.view())) break;
      co_await turn_for_long(leading_.loop);
      client::PreparedWrite piece = client::prepare_write(offset, std::move(bytes), client::block_size_of(to));
      MENDFS_CO_TRY_VOID(co_await filesystem_->write(to, std::move(piece)));
    }
  }
}

/// Their writer may only be cut off. It was told that they are stored, so it comes back with nothing but the size.
Task<Result<void>> FileMover::copy_strays(HandleId from, HandleId to, std::uint64_t end_of_file) {
  for (std::uint64_t at = end_of_file; at < kFileSizeMax;) {
    MENDFS_CO_TRY(const client::DataMap map, co_await filesystem_->map_stored(from, at));
    const std::uint64_t until = std::min(map.until, kFileSizeMax);
    for (at = map.data.first_in(at); at < until; at = map.data.first_in(at)) {
      const std::uint64_t end = std::min(map.data.first_not_in(at), until);
      const auto size = static_cast<std::uint32_t>(std::min(moved_piece_size(to), end - at));
      const std::uint64_t offset = std::exchange(at, at + size);
      MENDFS_CO_TRY(Buffer bytes, co_await filesystem_->read_stored(from, offset, size));
      co_await turn_for_long(leading_.loop);
      // A map is coarse, and a restore takes the end of the data for the size.
      bytes = bytes.slice(0, size_without_last_zeros(bytes.view()));
      if (bytes.empty()) continue;
      rare_branch<"migration: strays are copied">();
      client::PreparedWrite piece = client::prepare_write(offset, std::move(bytes), client::block_size_of(to));
      MENDFS_CO_TRY_VOID(co_await filesystem_->write(to, std::move(piece)));
    }
    at = until;
  }
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
