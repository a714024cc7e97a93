// Group commit: commands that arrive together become one batch of the log. Exists while this metaserver leads.
//
//   submit -> queue -> Member::propose -> (on the devices of a majority) -> on_applied -> answer
//
// A command is applied and answered only when it survives a power cut, whatever the size of the group. In a larger
// group, the next batch sets out while earlier ones are under way, and those that meet at a device share its sync. A
// metaserver that is alone has one batch under way, and the commands that arrive during its sync form the next one.
//
// A failure of log or store is final: everything is answered Unavailable from then on.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/loop.h"
#include "metaserver/commit/change_feed.h"
#include "metaserver/group/member.h"

namespace mendfs::metaserver {

/// The error of a submitted command, whether it was refused or could not be logged.
inline Result<void> refusal_of(const Result<Outcome>& outcome) {
  if (!outcome.ok()) return outcome.error();
  if (outcome->code != ErrorCode::Ok) return Error{outcome->code, outcome->message};
  return {};
}

class Submitter final : private Member::Listener {
 public:
  /// `term`: in which this metaserver leads. All three outlive it.
  Submitter(Loop& loop, Member& member, ChangeFeed& feed, raft::Term term);
  Submitter(const Submitter&) = delete;
  ~Submitter() override;

  /// Of this start: goes into every command.
  void set_epoch(std::uint64_t epoch) { epoch_ = epoch; }

  /// Answered once the command is durable and applied. Errors: NoSpace; Unavailable: nothing has happened.
  Task<Result<Outcome>> submit(Command::Body body);
  /// The filesystem has this level at least from now on, for good. Refused: this program does not know it.
  Task<Result<void>> raise_level(Level level);

  /// Rises with each command that may have changed what heartbeats tell: the dataservers' records, who holds what, the
  /// fences. What is done to files leaves it as it is.
  std::uint64_t cluster_version() const { return cluster_version_; }
  /// The index of the last command of this leader that may have kept data from being freed, although no dataserver
  /// writes anything for it.
  LogIndex last_reprieve() const { return last_reprieve_; }

  /// The server cannot go on. The first error counts.
  void fail(Error error) { member_.fail(std::move(error)); }
  const std::optional<Error>& failure() const { return member_.failure(); }

 private:
  using Answer = Promise<Result<Outcome>>;
  struct Pending {
    Command::Body body;
    Answer answer;
  };
  struct Batch {
    std::vector<std::string> entries;
    std::vector<std::size_t> sizes;
    std::deque<Answer> answers;
    std::vector<protocol::CallHeader> calls;  // of the commands that clients have sent
    std::size_t bytes = 0;
  };

  Task<void> run();
  Batch take_batch();
  bool may_propose() const;
  Task<void> wait_for_batch();
  Task<void> propose(Batch batch);
  void on_applied(raft::EntryId entry, const Command& command, Outcome outcome) override;
  void on_failed() override;
  void tell_feed(LogIndex index, const Command& command, const Outcome& outcome);
  Error unavailable() const;

  Loop& loop_;
  Member& member_;
  ChangeFeed& feed_;
  raft::Term term_;
  std::uint64_t epoch_ = 0;
  std::uint64_t cluster_version_ = 0;
  LogIndex last_reprieve_ = 0;
  std::deque<Pending> queue_;
  std::deque<Answer> under_way_;  // proposed, in the order of the log
  Signal news_;                   // either has changed, or the server has failed
  /// The calls of clients in the batch that was proposed last.
  std::vector<protocol::CallHeader> last_calls_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
