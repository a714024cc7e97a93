// Usage: bench_wire DEVICE DEVICE MICROSECONDS
//
// Makes two tun devices, prints an empty line, and passes each packet of one to the other after that time. It ends when
// its standard input does. netem could do the same, but the kernels of some virtual machines lack it.
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>
#include <tuple>

namespace {

using Clock = std::chrono::steady_clock;

struct Packet {
  Clock::time_point due;
  int to = -1;
  std::string bytes;
};

int make_device(const char* name) {
  ifreq request{};
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  std::strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0) {
    std::perror("bench_wire: /dev/net/tun");
    std::exit(1);
  }
  return fd;
}

timespec time_until(Clock::time_point due) {
  const std::chrono::nanoseconds left = std::max(due - Clock::now(), Clock::duration::zero());
  return {left.count() / std::nano::den, left.count() % std::nano::den};
}

void pass_packets(int one, int other, std::chrono::microseconds delay) {
  std::array<pollfd, 3> inputs = {{{one, POLLIN, 0}, {other, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
  std::array<char, 65536> buffer{};
  std::deque<Packet> queue;
  while (inputs.back().revents == 0) {
    for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
      for (ssize_t size = 0; (size = read(from, buffer.data(), buffer.size())) > 0;)
        queue.push_back({Clock::now() + delay, to, std::string(buffer.data(), size)});
    }
    // A device that is down loses the packet, as a real one does.
    for (; !queue.empty() && queue.front().due <= Clock::now(); queue.pop_front())
      std::ignore = write(queue.front().to, queue.front().bytes.data(), queue.front().bytes.size());
    const timespec timeout = queue.empty() ? timespec{1, 0} : time_until(queue.front().due);
    ppoll(inputs.data(), inputs.size(), &timeout, nullptr);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: bench_wire DEVICE DEVICE MICROSECONDS\n", stderr);
    return 2;
  }
  const int one = make_device(argv[1]);
  const int other = make_device(argv[2]);
  // Packets must not wait for a core that the servers keep busy.
  const sched_param priority{.sched_priority = 1};
  if (sched_setscheduler(0, SCHED_FIFO, &priority) < 0) std::perror("bench_wire: no priority, so packets may be late");
  std::puts("");
  std::fflush(stdout);
  pass_packets(one, other, std::chrono::microseconds(std::atoll(argv[3])));
}
