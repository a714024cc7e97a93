#include "mirror/base/read_file.h"

#include <algorithm>

#include "protocol/meta/mode.h"

namespace mendfs::mirror {

ReadFile::~ReadFile() {
  if (handle_) files_.release(*handle_);
}

Task<Result<client::HandleId>> ReadFile::handle() {
  if (handle_) co_return *handle_;
  const Mutex::Lock lock = co_await opening_.lock();
  if (handle_) co_return *handle_;
  client::OpenFlags flags;
  flags.noatime = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await files_.open_found(attributes_.inode, flags));
  handle_ = opened.handle;
  co_return *handle_;
}

Task<Result<Stretch>> ReadFile::find_data(Stretch part) {
  if (part.empty() || !protocol::may_have_holes(attributes_.mode)) co_return part;
  using Found = std::optional<std::uint64_t>;
  MENDFS_CO_TRY(const client::HandleId open, co_await handle());
  MENDFS_CO_TRY(const Found data, co_await files_.seek(open, part.begin, client::SeekTo::Data));
  if (!data || *data >= part.end) co_return Stretch{part.end, part.end};
  MENDFS_CO_TRY(const Found hole, co_await files_.seek(open, *data, client::SeekTo::Hole));
  // The two answers may come from different maps. In doubt it is data.
  co_return Stretch{*data, hole > *data ? std::min(*hole, part.end) : part.end};
}

Task<Result<Buffer>> ReadFile::read(Stretch piece) {
  MENDFS_CO_TRY(const client::HandleId open, co_await handle());
  const auto size = static_cast<std::uint32_t>(piece.end - piece.begin);
  Result<Buffer> bytes = co_await files_.read(open, piece.begin, size);
  is_damaged_ = is_damaged_ || bytes.code() == ErrorCode::Io;
  if (bytes.ok() && bytes->size() != size) co_return Error{ErrorCode::Internal, "a file is shorter than its size"};
  co_return bytes;
}

}  // namespace mendfs::mirror
