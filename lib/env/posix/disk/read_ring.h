// Reads that the kernel carries out while the loop goes on (io_uring): no thread waits for the device, and none has to
// be woken. What is asked for within one turn of the loop goes to the kernel together.
//
// The kernel may be too old for it, or forbid it (containers often do): works() is false then. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "base/buffer.h"
#include "env/posix/system/file_descriptor.h"
#include "env/posix/system/posix_loop.h"
#include "env/task.h"

namespace mendfs {

class ReadRing {
 public:
  explicit ReadRing(PosixLoop& loop);
  /// Waits for the reads under way, as the device writes into their memory.
  ~ReadRing();
  ReadRing(const ReadRing&) = delete;
  ReadRing& operator=(const ReadRing&) = delete;

  bool works();

  /// Reads once: the number of bytes, fewer than asked for at the end of the file or for reasons of the kernel's, or a
  /// negative error number. Descriptor and memory are held until it has ended, whoever waits. Requires: works().
  Task<int> read(std::shared_ptr<FileDescriptor> descriptor, Buffer target, std::uint64_t offset);

 private:
  struct Parts;
  PosixLoop& loop_;
  bool is_made_ = false;
  std::shared_ptr<Parts> parts_;  // nothing: not yet made, or there is none
};

}  // namespace mendfs
