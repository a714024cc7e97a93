#include "client/state/open_file.h"

#include <utility>

#include "protocol/meta/mode.h"

namespace mendfs::client {

OpenFile::OpenFile(Loop& loop, protocol::Attributes known, std::uint64_t epoch, const SessionId& session)
    : inode(known.inode),
      metadata(loop),
      reads(loop),
      changed(loop),
      attributes_(std::move(known)),
      epoch_(epoch),
      writes_(attributes_.layout),
      session_(session) {}

OpenFile::OpenFile(Loop& loop, const FileNote& note) : OpenFile(loop, note.attributes, note.epoch, SessionId()) {
  writes_.commit(note.committed_end);
  writes_.settle();
  writes_.set_appending(note.is_appending);
  if (note.has_holes) writes_.assume_holes();
  is_only_noted_ = true;
  changes_heard_ = 1;
  for (const UnsyncedPart& part : note.unsynced) unsynced_.add(part);
  unsynced_.doubt();  // nobody has watched the servers meanwhile
  report_.unreported = note.unreported;
  use_.has_untold_loss = note.has_untold_loss;
  use_.last_used = loop.now();
}

void OpenFile::save() {
  if (ledger_ == nullptr) return;
  is_saved_as_queued_ = writes_.has_queued() || writes_.has_given_up();
  ledger_->put(inode, FileNote{.attributes = attributes_,
                               .epoch = epoch_,
                               .has_queued = is_saved_as_queued_,
                               .has_untold_loss = use_.has_untold_loss,
                               .is_appending = writes_.is_appending(),
                               .has_holes = writes_.has_holes(),
                               .committed_end = writes_.committed_end(),
                               .unsynced = unsynced_.parts(),
                               .unreported = report_.unreported});
}

void OpenFile::learn(const protocol::Attributes& newer, std::uint64_t epoch) {
  is_only_noted_ = false;
  epoch_ = std::max(epoch_, epoch);
  // After a restore, a later start of the metaserver knows less.
  const bool is_lost = epoch > attributes_.change >> kEpochShift;
  if (newer.change < attributes_.change && !is_lost) return;
  if (newer.data() != attributes_.data() || newer.layout != attributes_.layout) {
    // What this mount was promised is older than the bytes there. What is unsynced stays so: a power cut may have taken
    // it before it was copied, and only the holders of the old place can tell.
    if (newer.layout == attributes_.layout)
      writes_.forget_promises();
    else
      writes_.move_to(newer.layout);
    use_.made_after.reset();
  }
  const std::uint64_t cut = attributes_.cuts.number();
  if (newer.cuts.number() > cut) writes_.cut_by_other(newer.cuts.limit_for(cut));
  // After a restore its number may be given to another cut.
  if (newer.cuts.number() < own_cut_.number) own_cut_ = {};
  attributes_ = newer;
}

protocol::FileRef OpenFile::ref_in(std::uint64_t epoch) const {
  protocol::FileRef file = protocol::ref_of(attributes_);
  file.epoch = epoch;
  return file;
}

protocol::Attributes OpenFile::view() const {
  protocol::Attributes seen = attributes_;
  seen.size = size();
  if (writes_.has_holes()) seen.mode |= protocol::kMayHaveHoles;
  report_.unreported.show_in(&seen);
  return seen;
}

bool OpenFile::is_truncated_elsewhere_since(std::uint64_t cut) const {
  const bool has_cut_as_much = own_cut_.number > cut && own_cut_.size <= attributes_.cuts.limit_for(cut);
  return attributes_.is_truncated_since(has_cut_as_much ? own_cut_.number : cut);
}

}  // namespace mendfs::client
