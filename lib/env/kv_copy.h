// Copies of a key-value store that is in use.
#pragma once

#include <string>

#include "base/error.h"
#include "env/task.h"

namespace mendfs {

/// What a copy has in common with its store.
enum class Sharing {
  Files,    // it takes a moment and little space, but damage in one of the two is in both
  Nothing,  // all is written anew, and checked. NoSpace: the store would be left too little
};

/// The stores of lib/kv are one of these, too.
class CopyableKv {
 public:
  virtual ~CopyableKv() = default;
  /// Makes the store `name` beside this one, as of the last checkpoint() that has ended, and keeps the loop free. A
  /// crash may leave a part of it under that name with a dot and more behind it. Requires: there is no store of that
  /// name.
  virtual Task<Result<void>> copy_to(std::string name, Sharing sharing) = 0;
};

}  // namespace mendfs
