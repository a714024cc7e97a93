// The field Overwrite of a request that moves or copies (RFC 4918, 10.6). Pure.
#pragma once

#include "gateway/files/tree.h"
#include "gateway/http/message.h"

namespace mendfs::gateway {

/// A value that is not understood is refused, so it replaces nothing.
inline Result<Tree::Replace> overwrite_of(const Request& request) {
  const std::string word = request.find("Overwrite").value_or("T");
  if (equals_in_any_case(word, "T") || equals_in_any_case(word, "true")) return Tree::Replace::Yes;
  if (equals_in_any_case(word, "F") || equals_in_any_case(word, "false")) return Tree::Replace::No;
  return Error{ErrorCode::InvalidArgument, "the field Overwrite is T or F"};
}

}  // namespace mendfs::gateway
