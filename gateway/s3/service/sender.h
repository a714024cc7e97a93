// Who has sent a request: a user who has signed it, or a visitor of what is public. Loop thread only.
#pragma once

#include "gateway/files/account.h"
#include "gateway/http/exchange.h"
#include "gateway/s3/wire/signature.h"

namespace mendfs::gateway::s3 {

struct Sender {
  Account account;
  Signer signer;
};

/// What of a bucket must be public for an operation to need no signature.
enum class Public { Never, AnyPart, Prefix, Key };

/// Refuses those who may not send this request at all. `now` is in seconds since 1970.
Task<Result<Sender>> sender_of(Exchange& exchange, const Head* head, Public needed, Accounts& accounts,
                               std::int64_t now);

}  // namespace mendfs::gateway::s3
