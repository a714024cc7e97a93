#include "metaserver/placement/redundancy.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

#include "metaserver/cluster/topology.h"

namespace mendfs::metaserver {
namespace {

using protocol::kBlockSizeName;
using protocol::kCopiesName;
using protocol::kStripeSizeName;
using protocol::kWordsName;
using protocol::kWriteMinName;

Error wrong(std::string message) { return {ErrorCode::InvalidArgument, std::move(message)}; }

Result<StorageSetting> check(const StorageSetting& present, const RedundancyKeeper::Wanted& wanted,
                             std::size_t server_count) {
  const std::uint64_t copies = wanted.copy_count.value_or(present.copy_count);
  if (copies < 1 || copies > kCopyCountMax) return wrong(fmt::format("files have 1 to {} copies", kCopyCountMax));
  if (copies > server_count)
    return wrong(
        fmt::format("{} copies need as many dataservers, and there are {}: take fewer, or add one first: mend join, or "
                    "for servers started by hand mend server add HOST:PORT",
                    copies, server_count));
  const bool waits_for_all = present.write_min == present.copy_count;
  const std::uint64_t as_before = waits_for_all ? copies : std::min<std::uint64_t>(present.write_min, copies);
  const std::uint64_t write_min = wanted.write_min.value_or(as_before);
  if (write_min < 1 || write_min > copies)
    return wrong(
        fmt::format("writes cannot wait for {} copies where {} are made: take 1 to {}", write_min, copies, copies));
  const std::uint64_t block_size = wanted.block_size.value_or(present.block_size);
  if (!std::has_single_bit(block_size) || block_size < kBlockSizeMin || block_size > kBlockSizeMax)
    return wrong("the block size is 512, 1024, 2048, 4096, ... up to 1048576");
  const std::uint64_t stripe_size = wanted.stripe_size.value_or(std::max(present.chosen_stripe(), block_size));
  if (!std::has_single_bit(stripe_size) || stripe_size < block_size || stripe_size > kStripeSizeMax)
    return wrong(fmt::format("the stripe is a power of two from the block size, {} bytes, up to 64M", block_size));
  MENDFS_TRY(const InheritedSettings others, present.inherited.with(wanted.inherited));
  const Redundancy redundancy{.block_size = static_cast<std::uint32_t>(block_size),
                              .copy_count = static_cast<std::uint32_t>(copies),
                              .write_min = static_cast<std::uint32_t>(write_min)};
  return StorageSetting{redundancy, static_cast<std::uint32_t>(stripe_size / block_size), others};
}

std::string survival_text(const char* unit, std::size_t for_reading, std::size_t for_writing) {
  if (for_reading == 0) return fmt::format("survives the loss of no {}", unit);
  return fmt::format("survives the loss of {} {}{} for reading, {} for writing", for_reading, unit,
                     for_reading == 1 ? "" : "s", for_writing == 0 ? "none" : std::to_string(for_writing));
}

}  // namespace

Result<Protection> RedundancyKeeper::protection_by(const Redundancy& redundancy) {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  const Topology topology(*ring);
  const std::uint32_t copies = redundancy.copy_count;
  const std::size_t hosts = topology.host_count();
  if (hosts == 1)
    return Protection{survival_text("server", copies - 1, copies - redundancy.write_min),
                      copies == 1 ? "" : "all copies are on one host, and are lost with it"};
  const Topology::Survival survived = topology.hosts_survived(copies, redundancy.write_min);
  Protection protection{survival_text("host", survived.for_reading, survived.for_writing), ""};
  if (copies > hosts)
    protection.warning = fmt::format(
        "there are only {} hosts for {} copies, so one host that fails can take several copies with it. Add a host, "
        "or take {} copies",
        hosts, copies, hosts);
  return protection;
}

Task<Result<StorageSetting>> RedundancyKeeper::set(InodeNumber folder, Wanted wanted,
                                                   std::optional<Lowerings::Inheritance> from) {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY(const StorageSetting present, of(folder));
  MENDFS_CO_TRY(const protocol::Attributes attributes, leading_.names.attributes(folder));
  if (!S_ISDIR(attributes.mode))
    co_return wrong("a file is kept as its folder says: set the folder, and its files are migrated");
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_CO_TRY(const StorageSetting next, check(present, wanted, servers_for_new_rings(*ring).size()));
  // Logging the present settings again would lower the files that have more copies than the folder. An administrator
  // who has named no part of the layout has not asked for that.
  const bool names_layout = wanted.copy_count || wanted.write_min || wanted.block_size || wanted.stripe_size;
  if (next == present && !names_layout) co_return next;
  MENDFS_CO_TRY_VOID(co_await pools_.ensure_pool(next));
  Task<Result<Outcome>> logging = from ? lowerings_.inherit(folder, next, *from) : lowerings_.set(folder, next);
  const Result<Outcome> outcome = co_await std::move(logging);
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  // A lowering that is pending above must not undo what the administrator has set here.
  if (const Result<InodeRecord> now = leading_.names.record(folder); !from && now.ok() && folder != kRootInode)
    MENDFS_CO_TRY_VOID(co_await lowerings_.protect(now->parent, folder));
  // An empty folder has nothing to migrate. A pending migration would catch what is created or moved there next.
  if (const Result<InodeRecord> now = leading_.names.record(folder); now.ok() && now->entry_count == 0)
    (void)co_await lowerings_.end(folder, outcome->index);  // If this fails, the Follower ends the migration.
  std::vector<InodeNumber> changed(1, folder);
  co_await leading_.feed.until_seen(outcome->index, SessionId{}, std::move(changed));
  co_return next;
}

Result<std::string> RedundancyKeeper::attribute(InodeNumber inode, std::string_view name) {
  const Result<StorageSetting> redundancy = of(inode);
  if (redundancy.code() == ErrorCode::InvalidArgument) return Error{ErrorCode::NoAttribute, redundancy.error().message};
  if (!redundancy.ok()) return redundancy.error();
  if (name == kCopiesName) return std::to_string(redundancy->copy_count);
  if (name == kWriteMinName) return std::to_string(redundancy->write_min);
  if (name == kBlockSizeName) return std::to_string(redundancy->block_size);
  if (name == kStripeSizeName) return std::to_string(redundancy->stripe_size());
  if (const std::optional<std::string> setting = InheritedSettings::name_in(name))
    return std::to_string(redundancy->inherited.values().at(*setting));
  MENDFS_TRY(const Protection protection, protection_by(*redundancy));
  return fmt::format("{} copies of each block: {}", redundancy->copy_count, protection.survives);
}

Task<Result<Outcome>> RedundancyKeeper::set_attribute(protocol::SetXattrRequest request) {
  const std::string& name = request.name;
  const std::string& value = request.value;
  std::uint64_t number = 0;
  const auto [rest, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (name == kWordsName || error != std::errc{} || rest != value.data() + value.size()) {
    std::string sentence = "set user.mendfs.copies, .write_min, .block_size, .stripe_size";
    for (const SettingRow& row : InheritedSettings::rows()) sentence += fmt::format(" or .{}", row.name);
    co_return wrong(sentence + " to a number");
  }
  Wanted wanted;
  if (name == kCopiesName) wanted.copy_count = number;
  if (name == kWriteMinName) wanted.write_min = number;
  if (name == kBlockSizeName) wanted.block_size = number;
  if (name == kStripeSizeName) wanted.stripe_size = number;
  if (const std::optional<std::string> setting = InheritedSettings::name_in(name)) wanted.inherited[*setting] = number;
  MENDFS_CO_TRY_VOID(co_await set(request.inode, std::move(wanted)));
  Outcome outcome;
  outcome.body = pack(protocol::Nothing{});
  co_return outcome;
}

}  // namespace mendfs::metaserver
