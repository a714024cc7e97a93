#include "metaserver/recovery/newer_data.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/group/gone_files.h"
#include "protocol/common/timing.h"
#include "protocol/control/known_cuts.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

/// A page of the tree may come on top.
constexpr std::size_t kFilesAtOnce = protocol::KnownCutsRequest::kCountMax / 2;

}  // namespace

Task<Result<void>> NewerData::take() {
  if (map_.watch() == nullptr) co_return Result<void>();  // there is no data yet
  TreeWalk walk(names_);
  Files files;
  std::uint64_t compared = 0;
  while (!walk.is_done()) {
    MENDFS_CO_TRY(std::vector<TreeWalk::Entry> found, submitter_.checked(walk.next()));
    for (TreeWalk::Entry& entry : found) {
      if (!S_ISREG(entry.attributes.mode)) continue;
      KnownFile& file = files.emplace_back();
      file.place = {entry.attributes.data(), entry.attributes.layout};
      file.cuts = entry.attributes.cuts;
      file.entry = std::move(entry);
    }
    if (files.size() < kFilesAtOnce && !walk.is_done()) {
      co_await sleep_for(env_.loop, Duration(0));
      continue;
    }
    say_(fmt::format("{} files were compared with their data so far", compared));
    compared += files.size();
    MENDFS_CO_TRY_VOID(co_await compare(std::exchange(files, {})));
  }
  env_.log.warn("the metadata fits the data again files={} deleted={} changed={}", compared, deleted_, changed_);
  co_return co_await submitter_.sync(member_.applied());
}

Task<Result<void>> NewerData::compare(Files files) {
  MENDFS_CO_TRY_VOID(co_await find_bytes(&files));
  MENDFS_CO_TRY(Files left, co_await drop_deleted(std::move(files)));
  MENDFS_CO_TRY_VOID(co_await take_places(&left));
  co_return co_await take_sizes(std::move(left));
}

/// Bytes may have been moved several times: each time, the number that they had was deleted.
Task<Result<void>> NewerData::find_bytes(Files* files) {
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  std::vector<KnownFile*> open;
  for (KnownFile& file : *files) open.push_back(&file);
  while (!open.empty()) {
    protocol::KnownCutsRequest request{.cluster = ring->cluster.cluster, .inodes = {}};
    for (const KnownFile* file : open) request.inodes.push_back(file->place.number);
    MENDFS_CO_TRY(const std::vector<protocol::KnownCutsReply> replies, co_await ask_all(std::move(request)));
    std::map<InodeNumber, protocol::CutRecord> known;
    for (const protocol::KnownCutsReply& reply : replies) {
      for (const protocol::CutRecord& record : reply.records) {
        protocol::CutRecord& all = known[record.inode];
        all.cuts.merge(record.cuts);
        all.deleted |= record.deleted;
        if (record.moved_to.number != 0) all.moved_to = record.moved_to;
      }
    }
    std::vector<KnownFile*> moved;
    for (KnownFile* file : open) {
      const protocol::CutRecord& record = known[file->place.number];
      if (record.moved_to.number != 0) {
        file->place = record.moved_to;
        file->cuts = {};
        moved.push_back(file);
      } else {
        // A ring ends when no file is left in it.
        file->is_deleted = record.deleted || ring->lists->has_ended(range_at(0, file->place.layout.ring));
        file->cuts.merge(record.cuts);
      }
    }
    open = std::move(moved);
  }
  co_return Result<void>();
}

Task<Result<NewerData::Files>> NewerData::drop_deleted(Files files) {
  Files left;
  std::vector<std::string> gone;
  std::vector<Command::Body> changes;
  for (KnownFile& file : files) {
    if (file.is_deleted) {
      changes.emplace_back(DropDeleted{.parent = file.entry.parent, .name = std::move(file.entry.name)});
      gone.push_back(std::move(file.entry.path));
    } else {
      left.push_back(std::move(file));
    }
  }
  deleted_ += gone.size();
  for (const std::string& path : gone)
    env_.log.warn("a file was deleted after the checkpoint, and its data is gone path={}", path);
  MENDFS_CO_TRY_VOID(co_await add_gone_files(env_.disk, std::move(gone)));
  MENDFS_CO_TRY_VOID(co_await submit_all(std::move(changes)));
  co_return left;
}

Task<Result<void>> NewerData::take_places(const Files* files) {
  std::vector<Command::Body> changes;
  for (const KnownFile& file : *files) {
    MENDFS_ASSERT(!file.is_deleted);
    if (file.is_moved()) changes.emplace_back(TakePlace{.inode = file.entry.attributes.inode, .place = file.place});
  }
  co_return co_await submit_all(std::move(changes));
}

/// The data ends where it ends on any of the dataservers. Beyond that, there may be a hole that was not cut off.
Task<Result<void>> NewerData::take_sizes(Files files) {
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  protocol::ExtentsRequest request{.cluster = ring->cluster.cluster, .files = {}};
  for (const KnownFile& file : files)
    request.files.push_back({.inode = file.place.number, .layout = file.place.layout, .cuts = file.cuts});
  MENDFS_CO_TRY(const std::vector<protocol::ExtentsReply> replies, co_await ask_all(std::move(request)));
  std::vector<Command::Body> changes;
  for (std::size_t i = 0; i < files.size(); ++i) {
    const protocol::Attributes& old = files[i].entry.attributes;
    CutList& cuts = files[i].cuts;
    std::uint64_t size = std::min(old.size, cuts.limit_for(old.cuts.number()));
    for (const protocol::ExtentsReply& reply : replies) size = std::max(size, reply.sizes.at(i));
    // Mounts take a lower number for an older state.
    if (cuts.number() < old.cuts.number()) cuts.add({old.cuts.number(), size});
    MENDFS_ASSERT(cuts.number() >= old.cuts.number());
    // Whoever was to report the size may be gone.
    const bool is_owed = (old.mode & protocol::kSizeIsOwed) != 0;
    if (size == old.size && cuts.number() == old.cuts.number() && !files[i].is_moved() && !is_owed) continue;
    changes.emplace_back(TakeData{.inode = old.inode, .cuts = std::move(cuts), .size = size});
  }
  changed_ += changes.size();
  co_return co_await submit_all(std::move(changes));
}

template <class Request>
Task<Result<std::vector<typename Request::Reply>>> NewerData::ask_all(Request request) {
  using Answer = Result<std::optional<typename Request::Reply>>;
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  std::vector<Task<Answer>> questions;
  // Those that have left for good never answer.
  for (const Slot slot : ring->holders())
    if (!absent_.contains(slot)) questions.push_back(ask(slot, request));
  std::vector<Answer> answers = co_await all_of(env_.loop, std::move(questions));
  std::vector<typename Request::Reply> replies;
  for (Answer& answer : answers) {
    if (!answer.ok()) co_return answer.error();
    if (*answer) replies.push_back(std::move(**answer));
  }
  co_return replies;
}

/// Until it answers, or others have taken its place. If its disk is lost, an empty store does too: its neighbours know
/// what it has lost.
template <class Request>
Task<Result<std::optional<typename Request::Reply>>> NewerData::ask(Slot slot, Request request) {
  using Reply = typename Request::Reply;
  while (!submitter_.failure()) {
    MENDFS_CO_TRY(const SharedRing ring, map_.state());
    if (!ring->holders().contains(slot)) co_return std::optional<Reply>();
    Request copy = request;
    Result<Reply> reply = co_await calls_.call<Request>(slot, std::move(copy), timing::kControlTimeout);
    if (reply.ok()) co_return std::optional<Reply>(std::move(*reply));
    say_(fmt::format("dataserver {} must answer first: {}", slot, reply.error().message));
    co_await sleep_for(env_.loop, timing::kLeadAgainAfter);
  }
  co_return *submitter_.failure();
}

Task<Result<void>> NewerData::submit_all(std::vector<Command::Body> changes) {
  std::vector<Task<Result<Outcome>>> commands;
  for (Command::Body& change : changes) commands.push_back(submitter_.submit(std::move(change)));
  const std::vector<Result<Outcome>> outcomes = co_await all_of(env_.loop, std::move(commands));
  for (const Result<Outcome>& outcome : outcomes)
    if (!outcome.ok()) co_return outcome.error();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
