// CoreDemand: whether more threads want to run just now than this machine has cores.
//
// What the kernel counts as runnable: proc_loadavg(5). Where it does not tell, nothing is ever said to be wanted.
#pragma once

#include <string_view>

#include "env/posix/system/file_descriptor.h"

namespace mendfs {

class CoreDemand {
 public:
  CoreDemand();

  /// Half a microsecond.
  bool is_high() const;

  /// The same of a text as /proc/loadavg has it.
  static bool is_high(std::string_view loadavg, long core_count);

 private:
  FileDescriptor loadavg_;
  long core_count_;
};

}  // namespace mendfs
