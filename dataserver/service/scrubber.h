// Reads everything that is stored here, compares it with its digests, and has what is damaged or lost mended from the
// other holders: so damage is found before the second copy goes too. It goes once through the segments, slowly
// and as often as its options say; or at once, as fast as clients leave room for. After a restart it goes on where it
// was. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "block/run.h"
#include "dataserver/replication/replica.h"
#include "dataserver/service/scrub_options.h"
#include "dataserver/service/scrub_record.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/job.h"
#include "rpc/method_table.h"

namespace mendfs::dataserver {

class Scrubber {
 public:
  Scrubber(Env& env, JobRunner& jobs, store::BlockStore& store, replication::Replica& replica,
           const ScrubOptions& options);

  /// Passes begin by themselves from now on.
  void start() { job_.start(); }
  /// `rest` is called after each pass, for what else lies on the disk.
  void after_pass(std::function<void()> rest) { after_pass_ = std::move(rest); }
  void add_methods(rpc::MethodTable& table);
  /// Since all was read, or since the first start.
  Duration age() const;

 private:
  Task<void> load();
  Task<Result<Progress>> step();
  Task<void> run_pass();
  Task<Result<void>> scrub();
  Result<void> check_nothing_passed_over() const;
  std::string what_is_lacking() const;
  Task<Result<void>> scrub_listed(RunHeader header);
  Task<void> save();
  Task<Result<void>> scrub_run(RunHeader header);
  Task<Result<void>> mend(RunHeader header, std::vector<BlockRun> bad);
  Task<void> keep_pace();
  Task<Result<rpc::Value>> begin();
  Task<Result<rpc::Value>> status() const;

  Env& env_;
  store::BlockStore& store_;
  replication::Replica& replica_;
  ScrubOptions options_;
  std::function<void()> after_pass_ = [] {};
  ScrubRecord pass_;
  // Since this process has started:
  bool is_reading_ = false;  // a pass that was interrupted runs too, but waits at first
  bool is_hasty_ = false;    // somebody waits for the pass
  Time begun_{};
  Time ended_{};
  std::uint64_t bytes_before_ = 0;  // that the pass had read at `begun_`
  Time rested_{};                   // the end of the last pause
  std::uint64_t bytes_rested_ = 0;  // that the pass had read then
  std::uint64_t passes_ = 0;        // that came to their end
  std::set<Range> passed_over_;     // by this pass: it had their blocks, and was no holder
  std::string unchecked_;           // why the last pass does not speak for all copies that belong here
  bool is_wanted_ = false;
  std::optional<Time> next_pass_;  // nothing until the record is loaded
  std::string failure_;            // why the last pass did not reach its end
  Job job_;
};

}  // namespace mendfs::dataserver
