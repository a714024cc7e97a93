#include "metaserver/recovery/counting.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "base/page_size.h"
#include "env/future.h"

namespace mendfs::metaserver {
namespace {

constexpr std::uint32_t kNamesCountedAtOnce = 512;
constexpr std::uint32_t kInodesCountedAtOnce = 1024;

}  // namespace

Task<Result<void>> finish_counting(Leading& leading, std::function<void(std::string)> waiting) {
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading.names.cluster());
  if (!cluster) co_return Result<void>();
  for (;;) {
    MENDFS_CO_TRY(const bool are_names_counted, leading.names.are_names_counted());
    MENDFS_CO_TRY(const bool are_inodes_counted, leading.names.are_inodes_counted());
    if (are_names_counted && are_inodes_counted) co_return Result<void>();
    Command::Body body = CountNames{.count_max = page_size(kNamesCountedAtOnce)};
    if (are_names_counted) body = CountInodes{.count_max = page_size(kInodesCountedAtOnce)};
    waiting(are_names_counted ? "the conversion counts the files of each stripe set"
                              : "the conversion counts the files of each folder");
    MENDFS_CO_TRY_VOID(co_await leading.commit(std::move(body)));
    co_await turn_for_long(leading.loop);
  }
}

}  // namespace mendfs::metaserver
