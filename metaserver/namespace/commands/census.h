// What other commands note for the census.
#pragma once

#include "metaserver/namespace/records/census_records.h"
#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

Result<CensusRecord> load_census(State& state);
/// Notes that the epoch of these counters is over. Its later numbers were never given out, as far as this metadata
/// knows.
Result<void> end_numbers(State& state, const Counters& counters);
/// Call this when old metadata is accepted. If it is the wrong one, all newer files look like orphans.
Result<void> pause_census(Context& context);

}  // namespace mendfs::metaserver
