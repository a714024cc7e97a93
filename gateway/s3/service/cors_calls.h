// Requests from pages of other sites, and the operations on a bucket's CORS rules. The rules give nobody a right: they
// only tell a browser which pages may send a request, and read its answer. Loop thread only.
#pragma once

#include "gateway/s3/service/call.h"

namespace mendfs::gateway::s3 {

/// Adds the fields of CORS to whatever is answered, also to a refusal. Returns whether a rule allows the request.
/// `tree` is the gateway's own.
Task<Result<bool>> apply_cors(Exchange& exchange, const Head* head, Tree& tree, Accounts& accounts);
/// The answer to OPTIONS.
Result<Reply> preflight_reply(const Head& head, bool is_allowed);

Outcome answer_get_cors(Call& call);
Outcome answer_put_cors(Call& call);
Outcome answer_delete_cors(Call& call);

}  // namespace mendfs::gateway::s3
