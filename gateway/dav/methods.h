// The methods of WebDAV (RFC 4918, 9). Requires: Call::check_if() has succeeded. Loop thread only.
#pragma once

#include "gateway/dav/call.h"

namespace mendfs::gateway::dav {

// file_methods.cpp
Answer answer_options(Call& call);
Answer answer_get(Call& call);
Answer answer_put(Call& call);
Answer answer_mkcol(Call& call);
Answer answer_delete(Call& call);
Answer answer_copy(Call& call);
Answer answer_move(Call& call);
// property_methods.cpp
Answer answer_propfind(Call& call);
Answer answer_proppatch(Call& call);
// lock_methods.cpp
Answer answer_lock(Call& call);
Answer answer_unlock(Call& call);

}  // namespace mendfs::gateway::dav
