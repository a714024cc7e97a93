// Answers a census: finds what a store has under numbers that no file has. It reads only the index, and yields to the
// loop between steps.
#pragma once

#include "block/number_page.h"
#include "dataserver/store/store_parts.h"
#include "env/task.h"
#include "protocol/control/census.h"

namespace mendfs::store {

/// One step looks at this many numbers.
constexpr InodeNumber kNumbersAtOnce = 512;

/// Answers a protocol::SurveyRequest. Requires: `from` is in the page, and below `until`.
Task<Result<protocol::SurveyReply>> survey_numbers(StoreParts& parts, NumberPage in_use, InodeNumber from,
                                                   InodeNumber until);

/// Returns the least number in [from, until) of which the index has a run, or `until` if there is none.
Result<InodeNumber> next_with_runs(StoreParts& parts, InodeNumber from, InodeNumber until);

}  // namespace mendfs::store
