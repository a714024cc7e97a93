// A rename by somebody who has looked the name up before.
#pragma once

#include "protocol/meta/meta.h"

namespace mendfs::protocol {

/// StaleHandle if the name leads to another inode than `source` by now.
struct KnownRenameRequest : RenameRequest {
  static constexpr const char* kMethod = "fs.rename_known";
  InodeNumber source = 0;
  template <class V>
  void fields(V& v) {
    RenameRequest::fields(v);
    v("source", source);
  }
};

}  // namespace mendfs::protocol
