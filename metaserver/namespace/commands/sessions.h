// Sessions: open, or fenced after they lapsed. A closed one leaves no trace.
#pragma once

#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Refused when there is none of that id, or it was fenced.
Result<SessionRecord> load_open_session(State& state, const SessionId& session);

}  // namespace mendfs::metaserver
