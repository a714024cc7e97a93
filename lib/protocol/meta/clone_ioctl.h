// How a program has a mount clone a file. The kernel does not pass FICLONE to FUSE, and an ioctl(2) cannot carry a
// second descriptor. So one ioctl on the source gives a secret, which proves that the caller may read it, and another
// one brings that to the target.
#pragma once

#include <sys/ioctl.h>

#include <array>
#include <cstdint>

#include "block/types.h"

namespace mendfs::protocol {

struct CloneIoctl {
  Uuid offer;                       // good while the source's descriptor is open, on the same mount
  std::array<char, 496> refusal{};  // a sentence, ended by a NUL; empty: it was done
};

constexpr unsigned kOfferIoctl = _IOR('m', 0xf6, CloneIoctl);
constexpr unsigned kCloneIoctl = _IOWR('m', 0xf7, CloneIoctl);

}  // namespace mendfs::protocol
