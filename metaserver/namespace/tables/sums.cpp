#include "metaserver/namespace/tables/sums.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

__extension__ using Wide = __int128;

/// What is added to sums, or taken from them.
struct Difference {
  Wide bytes = 0;
  std::int64_t files = 0;
  std::int64_t directories = 0;
  std::int64_t owed = 0;

  void add(const Difference& other, int sign = 1) {
    bytes += sign * other.bytes;
    files += sign * other.files;
    directories += sign * other.directories;
    owed += sign * other.owed;
  }
  bool operator==(const Difference&) const = default;
};

Difference difference_of(const Sums& sums) {
  return {Wide{sums.bytes_high} << 64 | sums.bytes_low, static_cast<std::int64_t>(sums.files),
          static_cast<std::int64_t>(sums.directories), static_cast<std::int64_t>(sums.owed)};
}

Result<Sums> sums_of(const State& state, const Difference& total) {
  if (total.bytes < 0 || total.files < 0 || total.directories < 0 || total.owed < 0)
    return state.damaged("the metadata store has not counted a file");
  return Sums{static_cast<std::uint64_t>(total.bytes), static_cast<std::uint64_t>(total.bytes >> 64),
              static_cast<std::uint64_t>(total.files), static_cast<std::uint64_t>(total.directories),
              static_cast<std::uint64_t>(total.owed)};
}

struct Charge {
  Difference all;
  Difference asked;  // the part of it that a quota may refuse

  void add(const Charge& other) {
    all.add(other.all);
    asked.add(other.asked);
  }
};
/// The charge of each directory.
using Charges = std::map<InodeNumber, Charge>;

void add_charge(Charges& charges, InodeNumber directory, const Difference& difference, int sign, bool is_asked) {
  if (directory == 0) return;
  Charge& charge = charges[directory];
  charge.all.add(difference, sign);
  if (is_asked) charge.asked.add(difference, sign);
}

InodeNumber place_in_trash(const InodeRecord& file) {
  if (file.snapshots.may_have_their_bytes()) return kTrashedSnapshotFiles;
  const bool is_sparse = protocol::may_have_holes(file.attributes.mode) || file.layering.below != 0;
  return is_sparse ? kTrashedSparseFiles : kTrashedFiles;
}

void charge_file(Charges& charges, const InodeRecord& file, int sign, bool is_asked) {
  const std::uint32_t mode = file.attributes.mode;
  const InodeNumber directory = file.is_orphan() && file.trash_count > 0 ? place_in_trash(file) : file.parent;
  const Difference one{file.is_file() ? file.attributes.size : 0, 1, 0, (mode & protocol::kSizeIsOwed) != 0 ? 1 : 0};
  add_charge(charges, directory, one, sign, is_asked);
}

/// A new inode is recognised by its number, because the store takes long to find that a key is missing.
Result<std::optional<InodeRecord>> inode_before(State& state, const std::string& key, InodeNumber inode) {
  MENDFS_TRY(const std::optional<Counters> counters, state.get_record_before<Counters>(keys::counters()));
  if (counters && inode > (counters->epoch << kEpochShift | counters->inodes_made)) return std::optional<InodeRecord>();
  return state.get_record_before<InodeRecord>(key);
}

Result<void> charge_inode(State& state, const std::string& key, const std::string& value, Charges& charges) {
  MENDFS_TRY(const InodeRecord now, unpack<InodeRecord>(value));
  if (now.is_directory()) return {};
  MENDFS_TRY(const std::optional<InodeRecord> before, inode_before(state, key, now.inode()));
  if (before) charge_file(charges, *before, -1, true);
  // A file that loses a name counts where it has another one: no quota there may keep anybody from deleting.
  const bool has_lost_name = before && now.attributes.link_count < before->attributes.link_count;
  charge_file(charges, now, 1, !has_lost_name || now.parent == before->parent);
  return {};
}

/// A directory takes along what it had before the command. What the command has done below it goes up its new way.
Result<void> charge_directory(State& state, const std::string& key, const std::string& value, Charges& charges) {
  MENDFS_TRY(const FolderRecord now, unpack<FolderRecord>(value));
  MENDFS_TRY(const std::optional<FolderRecord> before, state.get_record_before<FolderRecord>(key));
  const InodeNumber parent_before = before ? before->parent : 0;
  if (now.parent == parent_before) return {};
  Difference whole = difference_of(now.sums);
  ++whole.directories;
  add_charge(charges, parent_before, whole, -1, true);
  add_charge(charges, now.parent, whole, 1, true);
  return {};
}

/// Charges the directories in which something has changed, but not yet those above them.
Result<Charges> charges_of_command(State& state) {
  Charges charges;
  for (const auto& [key, value] : state.command_changes()) {
    // A record that is removed has long ceased to count.
    if (!value) continue;
    if (key.front() == keys::kInodeTag) MENDFS_TRY_VOID(charge_inode(state, key, *value, charges));
    if (key.front() == keys::kFolderTag) MENDFS_TRY_VOID(charge_directory(state, key, *value, charges));
  }
  return charges;
}

/// `folder` has the sums from before the command.
Result<void> check_charge(const FolderRecord& folder, const Difference& asked) {
  const auto bytes = static_cast<std::uint64_t>(std::clamp(asked.bytes, Wide{0}, Wide{UINT64_MAX}));
  const auto inodes = static_cast<std::uint64_t>(std::max<std::int64_t>(asked.files + asked.directories, 0));
  // A directory may bring hard links whose bytes count only later. So a quota that is exceeded takes none.
  if (asked.directories > 0 && folder.sums.bytes() > folder.quota_bytes) MENDFS_TRY_VOID(check_quota(folder, 1, 0));
  return check_quota(folder, bytes, inodes);
}

/// A directory whose sums may change.
struct Charged {
  static constexpr std::size_t kTop = SIZE_MAX;
  InodeNumber inode = 0;
  FolderRecord folder;
  Charge charge;
  std::size_t parent = kTop;  // its place in the list
};

/// Returns these directories and all above them, each once and after its parent.
Result<std::vector<Charged>> with_ancestors(State& state, const Charges& direct) {
  constexpr std::size_t kUsualDepth = 16;
  std::vector<Charged> all;
  std::map<InodeNumber, std::size_t> places;  // in `all`, but for those that were added last
  for (const auto& [directory, charge] : direct) {
    if (charge.all == Difference()) continue;
    if (all.empty()) all.reserve(kUsualDepth);
    const std::size_t first = all.size();
    for (std::size_t i = places.size(); i < first; ++i) places[all[i].inode] = i;
    InodeNumber at = directory;
    for (; at != 0 && !places.contains(at); at = all.back().folder.parent) {
      if (all.size() - first > kDirectoryDepthMax)
        return state.damaged("the metadata store holds a circle of directories");
      MENDFS_TRY(const FolderRecord folder, load_folder(state, at));
      all.push_back({at, folder, {}});
    }
    std::reverse(all.data() + first, all.data() + all.size());
    std::size_t last = at == 0 ? Charged::kTop : places[at];
    for (std::size_t i = first; i < all.size(); ++i) all[i].parent = std::exchange(last, i);
    MENDFS_ASSERT(last < all.size() && all[last].inode == directory);
    all[last].charge.add(charge);
  }
  return all;
}

Result<void> check_not_below(std::optional<std::uint64_t> quota, std::uint64_t used, const char* what) {
  if (!quota || *quota == 0 || *quota >= used) return {};
  return Error{ErrorCode::InvalidArgument,
               fmt::format("the folder has {} {} already, which is more than a quota of {}", used, what, *quota)};
}

}  // namespace

Result<void> check_quota(const FolderRecord& folder, std::uint64_t bytes, std::uint64_t inodes) {
  const auto exceeds = [](std::uint64_t quota, std::uint64_t used, std::uint64_t more) {
    return quota != 0 && more > quota - std::min(used, quota);
  };
  if (exceeds(folder.quota_bytes, folder.sums.bytes(), bytes))
    return Error{ErrorCode::OverQuota, fmt::format("a quota of {} bytes has no room for {} more: {} are used",
                                                   folder.quota_bytes, bytes, folder.sums.bytes())};
  if (exceeds(folder.quota_files, folder.sums.inodes(), inodes))
    return Error{ErrorCode::OverQuota, fmt::format("a quota of {} files has no room for {} more: {} are there",
                                                   folder.quota_files, inodes, folder.sums.inodes())};
  return {};
}

Result<void> check_other_name(State& state, const InodeRecord& file, InodeNumber from, InodeNumber to) {
  MENDFS_TRY(const CountedNames counted, load_counted_names(state));
  if (!counted.has_quotas) return {};
  MENDFS_TRY(const std::vector<Ancestor> folders, folders_from(state, to));
  const auto nearest = std::ranges::find_if(
      folders, [](const Ancestor& one) { return one.folder.quota_bytes != 0 || one.folder.quota_files != 0; });
  if (nearest == folders.end()) return {};
  for (const InodeNumber known : {file.parent, from}) {
    MENDFS_TRY(const std::vector<Ancestor> above, folders_from(state, known));
    if (std::ranges::contains(above, nearest->inode, &Ancestor::inode)) return {};
  }
  return Error{ErrorCode::CrossDevice, "a hard link does not lead into a folder with a quota: copy the file"};
}

Result<void> update_sums(Context& context, Quotas quotas) {
  State& state = context.state;
  MENDFS_TRY(const Charges direct, charges_of_command(state));
  MENDFS_TRY(std::vector<Charged> all, with_ancestors(state, direct));
  for (; !all.empty(); all.pop_back()) {
    auto& [directory, folder, charge, parent] = all.back();
    // Each charge goes up to the parent, whose turn is still to come.
    MENDFS_ASSERT(parent == Charged::kTop ? folder.parent == 0
                                          : parent + 1 < all.size() && all[parent].inode == folder.parent);
    if (parent != Charged::kTop) all[parent].charge.add(charge);
    if (charge.all == Difference()) continue;
    if (quotas == Quotas::Obeyed) MENDFS_TRY_VOID(check_charge(folder, charge.asked));
    Difference total = difference_of(folder.sums);
    total.add(charge.all);
    MENDFS_TRY(folder.sums, sums_of(state, total));
    store_folder(state, directory, folder);
  }
  return {};
}

Body apply_body(Context& context, const CountNames& command) {
  State& state = context.state;
  MENDFS_TRY(CountedNames counted, load_counted_names(state));
  if (counted.is_done || command.count_max == 0) return done();
  std::vector<std::pair<std::string, std::string>> page;
  const std::string first(1, keys::kDentryTag);
  const std::string begin = counted.up_to.empty() ? first : counted.up_to + '\0';
  MENDFS_TRY_VOID(state.scan(begin, keys::after_prefix(first), [&](std::string_view key, std::string_view value) {
    page.emplace_back(key, value);
    return page.size() < command.count_max;
  }));
  counted.is_done = page.size() < command.count_max;
  counted.up_to = counted.is_done ? "" : page.back().first;
  state.put_record(keys::counted_names(), counted);
  for (const auto& [key, value] : page) {
    const Result<DentryRecord> dentry = unpack<DentryRecord>(value);
    if (!dentry.ok() || key.size() <= keys::kDentryNameOffset)
      return context.state.damaged("the metadata store holds a directory entry that cannot be read");
    MENDFS_TRY(InodeRecord record, load_named_inode(state, dentry->inode));
    MENDFS_TRY_VOID(add_name(state, record, keys::big_endian_at(key, 1), key.substr(keys::kDentryNameOffset)));
    if (!record.is_directory()) store_inode(state, record);
  }
  return done();
}

Body apply_body(Context& context, const SetFolder& command) {
  State& state = context.state;
  const protocol::FolderSettings& wanted = command.settings;
  MENDFS_TRY(const InodeRecord directory, load_inode(state, command.folder));
  if (!directory.is_directory()) return Error{ErrorCode::NotDirectory, "only folders have a quota or a trash"};
  if (directory.is_orphan()) return Error{ErrorCode::NotFound, "the directory was removed"};
  MENDFS_TRY(CountedNames counted, load_counted_names(state));
  if (!counted.is_done) return Error{ErrorCode::Busy, "the files are still being counted: try again in a minute"};
  MENDFS_TRY(FolderRecord folder, load_folder(state, command.folder));
  MENDFS_TRY_VOID(check_not_below(wanted.quota_bytes, folder.sums.bytes(), "bytes"));
  MENDFS_TRY_VOID(check_not_below(wanted.quota_files, folder.sums.inodes(), "files and folders"));
  folder.quota_bytes = wanted.quota_bytes.value_or(folder.quota_bytes);
  folder.quota_files = wanted.quota_files.value_or(folder.quota_files);
  if (wanted.trash == protocol::FolderSettings::kInherit) {
    folder.trash.reset();
  } else if (wanted.trash) {
    if (*wanted.trash < 0 || *wanted.trash > protocol::FolderSettings::kTrashMax)
      return Error{ErrorCode::InvalidArgument, "a trash keeps files for at most 3650 days"};
    folder.trash = wanted.trash;
  }
  store_folder(state, command.folder, folder);
  counted.has_quotas = counted.has_quotas || folder.quota_bytes != 0 || folder.quota_files != 0;
  state.put_record(keys::counted_names(), counted);
  return done();
}

}  // namespace mendfs::metaserver
