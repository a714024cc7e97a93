#include "dataserver/store/format/superblock.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <numeric>
#include <optional>
#include <utility>

#include "block/checksum.h"
#include "dataserver/store/format/store_folder.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

constexpr std::array<const char*, 2> kFileNames = {"superblock.1", "superblock.2"};
constexpr const char* kFresh = ".new";
// docs/internals/disk-format.md, "Superblock": magic, format, checksum64 of the rest, the packed struct, and what each
// format has added behind it. There will be no more formats: a new field has a level (protocol/common/fields.h).
constexpr std::string_view kMagic = "mendfsS";
enum Format : char {
  kFirst = '2',
  kWithLeader = '3',
  kWithLists = '4',
  kWithConfirmed = '5',
  kWithLosses = '6',
  kNewest = kWithLosses
};
constexpr std::size_t kMagicSize = kMagic.size() + sizeof(Format);
constexpr std::size_t kChecksumSize = sizeof(std::uint64_t);
constexpr std::size_t kSizeMax = 16u << 20;

void pack_lists(Packer& packer, const Superblock& superblock) {
  packer.put(superblock.lists.all());
  for (RangeState state : superblock.ranges) state.later_fields(packer);
}

void unpack_lists(Unpacker& unpacker, Superblock& superblock) {
  std::vector<HolderList> lists;
  unpacker.get(lists);
  for (HolderList& list : lists) superblock.lists.update(std::move(list));
  for (RangeState& state : superblock.ranges) state.later_fields(unpacker);
}

/// There was one ring, and a server held as many ranges as there were copies.
void add_first_lists(Superblock& superblock) {
  const auto copy_count = static_cast<std::uint32_t>(superblock.ranges.size());
  if (copy_count == 0) return;
  std::vector<Slot> servers(superblock.slot_count);
  std::iota(servers.begin(), servers.end(), Slot{0});
  for (HolderList& list : first_lists(superblock.ring, servers, copy_count, copy_count))
    superblock.lists.update(std::move(list));
}

std::string encode(const Superblock& superblock) {
  Packer packer;
  packer.put(superblock);
  packer.put(superblock.leader);
  packer.put(superblock.durable);
  pack_lists(packer, superblock);
  packer.put(superblock.confirmed);
  for (const RangeState& state : superblock.ranges) packer.put(state.lost_below);
  const std::string packed = packer.take();
  const std::uint64_t checksum = checksum64(bytes_of(packed));
  std::string content(kMagic);
  content += kNewest;
  content.append(reinterpret_cast<const char*>(&checksum), sizeof checksum);
  return content + packed;
}

/// Corruption, or Refused for its level.
Result<Superblock> decode(std::string_view content) {
  const Error damaged{ErrorCode::Corruption, "it is damaged"};
  if (content.size() < kMagicSize + kChecksumSize || !content.starts_with(kMagic)) return damaged;
  const char format = content[kMagic.size()];
  if (format < kFirst || format > kNewest) return damaged;
  std::uint64_t checksum = 0;
  std::memcpy(&checksum, content.data() + kMagicSize, sizeof checksum);
  content.remove_prefix(kMagicSize + kChecksumSize);
  if (checksum64(bytes_of(content)) != checksum) return damaged;
  Superblock superblock;
  Unpacker unpacker(content);
  if (unpacker.level() > newest_level()) return too_new("this store", unpacker.level());
  unpacker.get(superblock);
  if (format >= kWithLeader) unpacker.get(superblock.leader);
  if (format >= kWithLeader) unpacker.get(superblock.durable);
  if (format >= kWithLists) unpack_lists(unpacker, superblock);
  if (format >= kWithConfirmed) unpacker.get(superblock.confirmed);
  if (format >= kWithLosses)
    for (RangeState& state : superblock.ranges) unpacker.get(state.lost_below);
  if (!unpacker.finished()) return damaged;
  if (superblock.level > newest_level()) return too_new("this store", superblock.level);
  if (superblock.adopted && superblock.level >= kPromisedLevel)
    MENDFS_TRY_VOID(check_release("this dataserver", own_release(), superblock.level));
  if (format < kWithLists) add_first_lists(superblock);
  return superblock;
}

Task<Result<void>> write_fresh(Disk& disk, std::string name, const std::string* content) {
  const std::array<ByteView, 1> pieces{bytes_of(*content)};
  MENDFS_CO_TRY(const std::unique_ptr<File> file, disk.open(name + kFresh, OpenMode::OpenOrCreate));
  MENDFS_CO_TRY_VOID(file->truncate(0));
  MENDFS_CO_TRY_VOID(file->write(0, pieces));
  co_return co_await file->sync();
}

/// On a full disk the second copy makes room, unless it is the only good one. The first is never the older.
bool drop_second_copy(Disk& disk) {
  const Result<std::string> first = read_small_file(disk, kFileNames[0], kSizeMax);
  if (!first || !decode(*first)) return false;
  const bool had_leftover = disk.remove_now(std::string(kFileNames[1]) + kFresh).ok();
  return disk.remove_now(kFileNames[1]).ok() || had_leftover;
}

}  // namespace

RangeState* Superblock::range_state(Range range) {
  for (RangeState& state : ranges)
    if (state.range == range) return &state;
  return nullptr;
}

std::uint64_t Superblock::above_terms_of(const RangeState& state) const {
  std::uint64_t newest = state.refused_below;
  if (const HolderList* const list = lists.find(state.range)) {
    newest = std::max(newest, list->number);
    if (list->primary() == slot) newest = std::max(newest, term_granted);
  }
  return newest + 1;
}

Result<Superblock> load_superblock(Disk& disk) {
  return read_superblock([&](const char* name, std::size_t size) { return read_small_file(disk, name, size); });
}

Result<Superblock> read_superblock(const std::function<Result<std::string>(const char*, std::size_t)>& read) {
  std::optional<Superblock> newest;
  bool found = false;
  std::optional<Error> unreadable;
  for (const char* name : kFileNames) {
    Result<std::string> content = read(name, kSizeMax);
    if (!content && content.code() == ErrorCode::NotFound) continue;
    if (!content && content.code() != ErrorCode::Corruption && content.code() != ErrorCode::Io) return content.error();
    if (!content && content.code() == ErrorCode::Io) unreadable = content.error();
    found = true;
    if (!content) continue;
    Result<Superblock> superblock = decode(*content);
    if (superblock.code() == ErrorCode::Refused) return superblock;
    if (superblock && (!newest || superblock->save_number > newest->save_number)) newest = std::move(*superblock);
  }
  if (newest) return std::move(*newest);
  if (unreadable) return *unreadable;
  if (!found) return Error{ErrorCode::NotFound, "no superblock"};
  return Error{ErrorCode::Corruption, "both superblock files are damaged"};
}

Task<Result<void>> write_superblock(Disk& disk, Superblock superblock) {
  const std::string content = encode(superblock);
  const std::string first = kFileNames[0];
  const std::string second = kFileNames[1];
  // Both first, so that the directory is synced once for both.
  Result<void> written = co_await write_fresh(disk, first, &content);
  if (written.code() == ErrorCode::NoSpace && drop_second_copy(disk))
    written = co_await write_fresh(disk, first, &content);
  if (!written) co_return written;
  written = co_await write_fresh(disk, second, &content);
  if (!written && written.code() != ErrorCode::NoSpace) co_return written;
  MENDFS_CO_TRY_VOID(disk.rename(first + kFresh, first));
  if (!written) {
    // The old first copy makes room for the second.
    MENDFS_CO_TRY_VOID(co_await disk.sync_directory(""));
    MENDFS_CO_TRY_VOID(co_await write_fresh(disk, second, &content));
  }
  MENDFS_CO_TRY_VOID(disk.rename(second + kFresh, second));
  co_return co_await disk.sync_directory("");
}

}  // namespace mendfs::store
