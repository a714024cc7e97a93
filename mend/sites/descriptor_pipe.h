// A mirror's pipe on two descriptors of any kind: files, tapes, pipes. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "env/loop.h"
#include "env/posix/system/detached_threads.h"
#include "mirror/base/wire.h"

namespace mendfs::mend {

class DescriptorPipe final : public mirror::Pipe {
 public:
  /// The descriptors stay the caller's.
  DescriptorPipe(Loop& loop, int in, int out);

  Task<Result<std::string>> read() override;
  Task<Result<void>> write(std::string bytes) override;
  /// The other side has closed it.
  bool has_ended() const { return has_ended_; }

 private:
  Task<Result<std::string>> call(std::function<Result<std::string>()> work);

  Loop& loop_;
  int in_;
  int out_;
  bool has_ended_ = false;
  DetachedThreads threads_;
};

}  // namespace mendfs::mend
