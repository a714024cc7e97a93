#include "gateway/dav/times.h"

#include <charconv>

#include "gateway/http/date.h"

namespace mendfs::gateway::dav {

Result<std::optional<WallTime>> parse_wished_time(const std::optional<std::string>& text) {
  constexpr std::int64_t kSecondsMax = 9'000'000'000;
  if (!text) return std::optional<WallTime>();
  std::int64_t seconds = 0;
  const char* const end = text->data() + text->size();
  const std::from_chars_result read = std::from_chars(text->data(), end, seconds);
  const bool is_number = read.ec == std::errc() && (read.ptr == end || *read.ptr == '.');
  if (!is_number) seconds = parse_date(*text).value_or(kSecondsMax + 1);
  if (seconds < -kSecondsMax || seconds > kSecondsMax)
    return Error{ErrorCode::InvalidArgument, "X-OC-Mtime and lastmodified have seconds since 1970"};
  return std::optional<WallTime>(seconds * 1'000'000'000);
}

Task<Result<void>> set_wished_time(Tree& tree, InodeNumber inode, std::optional<WallTime> time) {
  if (!time) co_return Result<void>{};
  protocol::SetAttributesRequest request;
  request.inode = inode;
  request.mtime.emplace().time = *time;
  MENDFS_CO_TRY_VOID(co_await tree.in_time(tree.filesystem().set_attributes(request)));
  co_return Result<void>{};
}

}  // namespace mendfs::gateway::dav
