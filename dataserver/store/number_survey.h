// What a store has under numbers that no file has: its answer to a census. From the index, with breaks.
#pragma once

#include "block/number_page.h"
#include "dataserver/store/store_parts.h"
#include "env/task.h"
#include "protocol/control/census.h"

namespace mendfs::store {

/// So many numbers are looked at in one step.
constexpr InodeNumber kNumbersAtOnce = 512;

/// As protocol::SurveyRequest says. Requires: `from` is in the page, and below `until`.
Task<Result<protocol::SurveyReply>> survey_numbers(StoreParts& parts, NumberPage in_use, InodeNumber from,
                                                   InodeNumber until);

/// The least number from `from` on of which the index has a run; `until`, if there is none before it.
Result<InodeNumber> next_with_runs(StoreParts& parts, InodeNumber from, InodeNumber until);

}  // namespace mendfs::store
