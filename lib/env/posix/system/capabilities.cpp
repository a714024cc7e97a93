#include "env/posix/system/capabilities.h"

#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>

namespace mendfs {

void give_up_low_ports() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::geteuid() == 0 || ::syscall(SYS_capget, &header, sets.data()) != 0) return;
  constexpr __u32 kOthers = ~(1U << CAP_NET_BIND_SERVICE);
  sets[0].effective &= kOthers;
  sets[0].permitted &= kOthers;
  sets[0].inheritable &= kOthers;
  // If this fails, blocks travel through the socket instead of shared memory.
  (void)::syscall(SYS_capset, &header, sets.data());
}

}  // namespace mendfs
