#include "metaserver/health/block_paths.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/page_size.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/health/damage_survey.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// The searches are limited in time, so in a large filesystem some paths are not found.
constexpr auto kTreeSearchMax = std::chrono::milliseconds(1500);
constexpr auto kOtherSearchMax = std::chrono::milliseconds(500);
/// The dataservers are asked for this long after each of the three searches.
constexpr auto kHoldersAskedMax = std::chrono::milliseconds(500);
/// Answers are cached, because a dashboard asks again and again.
constexpr auto kOwnerKnownFor = std::chrono::minutes(1);
constexpr std::size_t kCandidatesMax = 32;
/// A batch is kept small, because other requests wait while it is handled.
constexpr std::size_t kRecordsSearchedAtOnce = 128;

using OwnersByNumber = std::map<InodeNumber, std::vector<BlockPaths::Owner>>;

OwnersByNumber nobody_for(const std::set<BlockPaths::Place>& places) {
  OwnersByNumber candidates;
  for (const BlockPaths::Place& place : places) candidates[place.number];
  return candidates;
}

/// Nothing lies over a top, so a file whose top has the number shows all its blocks.
bool are_all_tops(const OwnersByNumber& candidates) {
  return std::ranges::all_of(candidates, [](const auto& entry) {
    return !entry.second.empty() && entry.second.back().file.data() == entry.first;
  });
}

bool has_same_bytes(const protocol::Attributes& one, const protocol::Attributes& other) {
  return one.data() == other.data() && one.below == other.below;
}

/// Returns the lists to which the file must be added. Those that have the same bytes already, as from an earlier
/// snapshot, are left out.
std::vector<std::vector<BlockPaths::Owner>*> lists_for(const protocol::Attributes& file, OwnersByNumber& candidates) {
  std::vector<std::vector<BlockPaths::Owner>*> lists;
  const auto consider = [&](InodeNumber number) {
    const auto found = candidates.find(number);
    if (found == candidates.end()) return;
    std::vector<BlockPaths::Owner>& list = found->second;
    const auto is_same = [&](const BlockPaths::Owner& known) {
      return has_same_bytes(known.file, file) && known.file.size >= file.size;
    };
    if (list.size() < kCandidatesMax && std::ranges::none_of(list, is_same)) lists.push_back(&list);
  };
  if (!S_ISREG(file.mode)) return lists;
  consider(file.data());
  if (file.inode != file.data()) consider(file.inode);
  for (const Layer& layer : file.below)
    if (layer.number != file.inode) consider(layer.number);
  return lists;
}

}  // namespace

std::string former_path(Namespace& names, const TrashRecord& entry) {
  const Result<std::string> folder = names.path_of(entry.parent);
  return folder.ok() ? *folder + "/" + entry.name : entry.name;
}

const char* name_of(BlockPaths::KeptIn kept_in) {
  if (kept_in == BlockPaths::KeptIn::File) return "file";
  if (kept_in == BlockPaths::KeptIn::Snapshot) return "snapshot";
  return kept_in == BlockPaths::KeptIn::Trash ? "trash" : "past";
}

Task<std::vector<std::optional<BlockPaths::Owner>>> BlockPaths::find(std::vector<Place> places) {
  const Mutex::Lock turn = co_await turn_.lock();
  std::erase_if(known_,
                [this](const auto& known) { return leading_.loop.now() >= known.second.since + kOwnerKnownFor; });
  std::set<Place> wanted;
  for (const Place& place : std::set<Place>(places.begin(), places.end())) {
    const auto known = known_.find(place);
    if (place.count == 0 || (known != known_.end() && still_holds(known->second))) continue;
    wanted.insert(place);
    known_[place] = Known{std::nullopt, leading_.loop.now()};
  }
  co_await search(std::move(wanted));
  std::vector<std::optional<Owner>> owners;
  owners.reserve(places.size());
  for (const Place& place : places) owners.push_back(known_[place].owner);
  co_return owners;
}

bool BlockPaths::still_holds(const Known& known) {
  if (!known.owner) return true;
  const Owner& owner = *known.owner;
  const bool is_in_trash = owner.kept_in == KeptIn::Trash;
  const Result<protocol::Attributes> now =
      is_in_trash ? leading_.names.attributes(owner.file.inode) : leading_.names.resolve(owner.path);
  return now.ok() && has_same_bytes(*now, owner.file) && (!is_in_trash || now->link_count == 0);
}

Task<void> BlockPaths::search(std::set<Place> wanted) {
  for (const KeptIn kept_in : {KeptIn::File, KeptIn::Snapshot, KeptIn::Trash}) {
    if (wanted.empty()) break;
    Candidates candidates = nobody_for(wanted);
    const Time now = leading_.loop.now();
    if (kept_in == KeptIn::File)
      co_await search_tree(TreeWalk(leading_.names), kept_in, &candidates, now + kTreeSearchMax);
    if (kept_in == KeptIn::Snapshot) co_await search_snapshots(&candidates, now + kOtherSearchMax);
    if (kept_in == KeptIn::Trash) co_await search_trash(&candidates, now + kOtherSearchMax);
    co_await choose(std::move(candidates), &wanted, leading_.loop.now() + kHoldersAskedMax);
  }
}

Task<void> BlockPaths::search_tree(TreeWalk walk, KeptIn kept_in, Candidates* candidates, Time end) {
  while (!walk.is_done() && leading_.loop.now() < end && !are_all_tops(*candidates)) {
    co_await walk.load();
    const Result<std::vector<TreeWalk::Entry>> entries = walk.next();
    if (entries.ok())
      for (const TreeWalk::Entry& entry : *entries)
        for (std::vector<Owner>* list : lists_for(entry.attributes, *candidates))
          list->push_back({kept_in, entry.path, entry.attributes});
    co_await sleep_for(leading_.loop, Duration(0));
  }
}

/// The oldest snapshot comes first, because it hides least of the layers on which it lies.
Task<void> BlockPaths::search_snapshots(Candidates* candidates, Time end) {
  for (SnapshotId after = 0; leading_.loop.now() < end;) {
    const Result<std::map<SnapshotId, SnapshotRecord>> next = leading_.names.snapshots(after, 1);
    if (!next.ok() || next->empty()) break;
    const SnapshotRecord& snapshot = next->begin()->second;
    after = snapshot.id;
    const Result<std::string> folder = leading_.names.path_of(snapshot.folder);
    const Result<protocol::Attributes> top = leading_.names.directory_in(snapshot, snapshot.folder);
    if (!folder.ok() || !top.ok()) continue;
    TreeWalk walk(leading_.names, top->inode,
                  *folder + "/" + std::string(protocol::kSnapshotsName) + "/" + snapshot.name);
    co_await search_tree(std::move(walk), KeptIn::Snapshot, candidates, end);
  }
}

Task<void> BlockPaths::search_trash(Candidates* candidates, Time end) {
  for (std::uint64_t after = 0; leading_.loop.now() < end && !are_all_tops(*candidates);) {
    const auto read_page = [&] { return leading_.names.trash_after(after, page_size(kRecordsSearchedAtOnce)); };
    const auto read_more = [&](const TrashRecord& entry) { return leading_.names.attributes(entry.inode); };
    const Result<std::vector<TrashRecord>> entries = co_await leading_.names.without_blocking(read_page, read_more);
    if (!entries.ok() || entries->empty()) break;
    after = entries->back().id;
    for (const TrashRecord& entry : *entries) {
      const Result<protocol::Attributes> file = leading_.names.attributes(entry.inode);
      if (!file.ok()) continue;
      for (std::vector<Owner>* list : lists_for(*file, *candidates))
        list->push_back({KeptIn::Trash, former_path(leading_.names, entry), *file});
    }
    co_await sleep_for(leading_.loop, Duration(0));
  }
}

Task<void> BlockPaths::choose(Candidates candidates, std::set<Place>* wanted, Time end) {
  const std::set<Place> places = *wanted;
  for (const Place& place : places) {
    for (const Owner& candidate : candidates[place.number]) {
      const bool has_them = co_await has(candidate.file, place, end);
      std::optional<Owner>& owner = known_[place].owner;
      if (has_them) {
        owner = candidate;
        wanted->erase(place);
        break;
      }
      if (!owner && candidate.kept_in == KeptIn::File) owner = Owner{KeptIn::Past, candidate.path, candidate.file};
    }
  }
}

Task<bool> BlockPaths::has(protocol::Attributes file, Place place, Time deadline) {
  if (file.data() == place.number) co_return true;
  const auto below = std::ranges::find(file.below, place.number, &Layer::number);
  if (below == file.below.end() || place.first > kFileSizeMax / file.layout.block_size) co_return false;
  const auto layer = static_cast<std::uint32_t>(below - file.below.begin() + 1);
  const Result<SharedRing> ring = leading_.map.state();
  const HolderList* list = ring.ok() && *ring ? (*ring)->lists->find(range_of(place.first, file.layout)) : nullptr;
  if (list == nullptr || leading_.loop.now() >= deadline) co_return true;
  const std::vector<Slot> holders = readable_holders(*list, *leading_.map.watch());
  if (holders.empty()) co_return true;
  const Result<Address> server = parse_address((*ring)->cluster.addresses[holders.front()]);
  if (!server.ok()) co_return true;

  const auto count = static_cast<std::uint32_t>(std::min<std::uint64_t>(place.count, protocol::kUnmendedSpan));
  protocol::CheckRequest request;
  request.parts.push_back({file.data(), file.layout, {place.first, file.layout.striping(), count}, false, file.below});
  const Result<protocol::CheckReply> reply = co_await protocol::call_control<protocol::CheckRequest>(
      leading_.env.network, *server, std::move(request), deadline);
  if (!reply.ok() || !protocol::goes_on(*reply, 1)) co_return true;
  co_return std::ranges::any_of(reply->parts.front().runs, [layer](const protocol::CheckedRun& run) {
    return run.state == protocol::BlockState::Unknown ||
           (run.state != protocol::BlockState::Absent && run.layer == layer);
  });
}

}  // namespace mendfs::metaserver
