// The longest name of a file or folder. Mounts, the metaserver and the gateway all take it from here. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "base/error.h"

namespace mendfs {

/// The size is in bytes. It may be raised up to the 1,024 that the kernel's FUSE module takes, but many programs have
/// room for 255 only (NAME_MAX). Never lower it: longer names may be stored. docs/operating/limits.md names it.
/// A higher value needs a level (docs/internals/contributing.md, "Raise a limit").
constexpr std::size_t kNameSizeMax = 255;

inline Error name_too_long() {
  return {ErrorCode::NameTooLong, "a file's name has at most " + std::to_string(kNameSizeMax) + " bytes"};
}

}  // namespace mendfs
