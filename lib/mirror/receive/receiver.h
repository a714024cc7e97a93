// Receives streams into a folder, and takes a snapshot of each that has arrived whole. It may be ended at any moment,
// also by a power cut: the next one goes on. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "mirror/base/folder.h"
#include "mirror/base/wire.h"
#include "mirror/receive/applier.h"
#include "mirror/receive/progress_note.h"

namespace mendfs::mirror {

class Receiver {
 public:
  enum class Source {
    Mirror,
    File,  // its one stream must end behind End
  };
  /// Requires: the folder is locked.
  Receiver(Folder& folder, Wire& wire, Source source, Wishes wishes)
      : folder_(folder), wire_(wire), source_(source), wishes_(wishes) {}

  /// Looks at what an earlier run has left, and takes its snapshot if only that is missing. Call it first.
  Task<Result<void>> recover();
  Task<Result<Offer>> offer();
  /// Reads the rest of a stream, unless the folder has its snapshot already.
  Task<Result<Report>> receive(Head head);

 private:
  /// Makes the folder ready, and returns the note to go on with.
  Task<Result<ProgressNote>> prepare(Head head, std::vector<Snapshot> all, Report& report);
  /// Returns the name of a snapshot that the folder is like now, with the content of `base`. `is_given_up`: all that
  /// differs is of an interrupted run. Files that could not be brought back are added to `lacking`.
  Task<Result<std::string>> return_to(std::optional<Snapshot> base, bool is_given_up, Report& report, PathSet& lacking);
  /// Returns the note of an interrupted run, if this one can go on with it.
  Task<Result<std::optional<ProgressNote>>> find_begun();
  /// After a rollback to `base`. Returns false, and leaves no snapshot, if somebody else has changed the folder too.
  Task<Result<bool>> take_own_base(InodeNumber base, std::uint64_t sum);
  /// From the first change of the folder to the note that all is applied.
  Task<Result<void>> apply_stream(Applier& applier, ProgressNote& note);
  /// Returns the error for the user.
  Task<Error> note_failure(Error error);
  Task<Result<void>> save_progress(Applier& applier, ProgressNote& note);
  Task<Result<void>> finish(ProgressNote note);
  Task<Result<void>> spoil(ProgressNote note, std::string what = {});
  /// Returns whether the file of the position can be written on.
  Task<Result<bool>> can_go_on(ProgressNote note);
  /// Returns 0 for no name.
  Task<Result<InodeNumber>> top_of(std::string snapshot);
  Task<Result<std::optional<ProgressNote>>> read_note();

  Folder& folder_;
  Wire& wire_;
  const Source source_;
  const Wishes wishes_;
  std::optional<ProgressNote> begun_;
  std::vector<std::string> inherited_lack_;  // Head::lacking, which no record of the stream makes good
};

}  // namespace mendfs::mirror
