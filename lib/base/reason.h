// Why an operation failed, for a caller that must know more than the ErrorCode says.
//
// The sentence of an Error is for people, and no code decides by its wording. Between programs a reason travels by its
// name (docs/internals/protocol.md, "Errors").
#pragma once

#include <cstdint>
#include <string_view>

namespace mendfs {

enum class Reason : std::uint8_t {
  None,
  NobodyListens,  // the machine answers that no program listens at this port
  HungUp,         // the other side ended the connection while the keys were compared
  WrongKey,       // the other side does not know the key or the token that it was shown
  NoKey,          // the server takes no connection from here without the filesystem's key
  NoRights,       // this method is only for those who have the filesystem's key
  NoSuchMethod,   // the server does not have this XML-RPC method
  TakenOut,       // node.stop has taken the dataserver out
  Starting,       // the dataserver is opening its store
  FirstOfS3,      // this and all higher numbers are faults of S3 (gateway/s3/wire/fault.h), and do not travel
};

std::string_view name_of(Reason reason);

/// The reason of an error that another program has sent. A name that is not known here means None.
Reason received_reason(std::string_view name);

}  // namespace mendfs
