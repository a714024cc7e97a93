// Keeps the rescue copy of one dataserver up to date, at that dataserver's own pace. While a new export is on its way,
// changes go to the old copy and to the new one. The old one goes when the new one has all that it has. Loop thread
// only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/rescue/state_export.h"
#include "protocol/control/rescue.h"

namespace mendfs::metaserver {

class RescueSender {
 public:
  struct Orders {
    bool exports = false;     // a new copy is to be begun
    bool is_urgent = false;   // no dataserver has a current copy, so the export makes no pauses
    bool is_surplus = false;  // enough others have one
    /// A copy with changes that this metadata lacks may go if it ends in an epoch below this one.
    std::uint64_t given_up_below = 0;
    std::vector<std::uint64_t> doomed = {};  // copies that go whatever they have
  };

  /// `on_listed` is called when it has first learned what the dataserver has.
  RescueSender(Leading& leading, SlotCalls& calls, Slot slot, std::function<void()> on_listed)
      : leading_(leading), calls_(calls), slot_(slot), on_listed_(std::move(on_listed)) {}

  /// Does what is due, in the background. Call it each second while the dataserver answers, as the process `start_id`.
  void work(Orders orders, const Uuid& start_id);

  bool was_listed() const { return was_listed_; }
  const std::vector<protocol::RescueCopy>& copies() const { return copies_; }
  /// The whole ones that have changes which this metadata lacks. A damaged one may be usable up to its damage.
  std::vector<protocol::RescueCopy> undone() const;
  /// The whole copy that it continues, if any.
  std::optional<protocol::RescueCopy> live() const;
  /// That copy has all changes from before this moment. Time::min(): there is none, or it has yet to catch up.
  Time current_at() const;
  /// The entries after this one are still to be sent.
  LogIndex needs_after() const;
  bool is_exporting() const { return export_.has_value(); }
  bool may_export() const { return !export_ && leading_.loop.now() >= next_export_; }
  /// Whether it has a copy that takes changes, or can be given one.
  bool is_usable() const { return was_listed_ && trouble_.empty() && (live() || export_ || may_export()); }
  /// Why the last call or export has failed, or empty.
  const std::string& trouble() const { return trouble_.empty() ? export_trouble_ : trouble_; }

 private:
  struct Export {
    std::uint64_t copy = 0;
    LogIndex index = 0;
    std::unique_ptr<StateExport> source;
    std::uint64_t offset = 0;
    std::uint64_t free_before = 0;  // on the leader's disk
  };

  Task<void> run();
  Task<Result<void>> tend();
  Task<Result<void>> send_changes();
  Task<Result<void>> send_through(std::uint64_t id, LogIndex last);
  Result<protocol::RescueBatch> next_batch(const protocol::RescueCopy& copy, LogIndex last) const;
  Task<Result<void>> drop_needless();
  Task<Result<void>> make_copy();
  Task<Result<void>> send_piece();
  template <class Request>
  Task<Result<void>> call(Request request);

  std::optional<protocol::RescueCopy> find(std::uint64_t id) const;
  bool is_ours(const protocol::RescueCopy& copy) const;
  bool can_continue(const protocol::RescueCopy& copy) const;
  bool is_needless(const protocol::RescueCopy& copy) const;

  Leading& leading_;
  SlotCalls& calls_;
  Slot slot_;
  std::function<void()> on_listed_;
  Orders orders_;
  Uuid start_id_;
  std::vector<protocol::RescueCopy> copies_;  // as of its last answer
  std::vector<std::uint64_t> ours_;           // those of them whose changes this metadata has
  bool was_listed_ = false;
  Time next_list_ = Time::min();
  Time sent_at_ = Time::min();
  std::optional<Export> export_;
  Time next_export_ = Time::min();
  Duration export_backoff_{};
  std::string trouble_;
  std::string export_trouble_;
  bool is_running_ = false;
  bool is_due_ = false;  // work() was called since the last tend()
  Scope scope_;          // last: its coroutine uses all of the above
};

}  // namespace mendfs::metaserver
