#include "env/posix/system/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <catch2/catch.hpp>
#include <cstdlib>
#include <cstring>
#include <string>

#include "env/posix/system/file_descriptor.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {

TEST_CASE("a service manager that waits hears that the process serves", "[posix]") {
  const TemporaryDirectory directory;
  const std::string path = directory.path() + "/notify";
  const FileDescriptor manager(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::strcpy(address.sun_path, path.c_str());
  REQUIRE(::bind(manager.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);

  ::setenv("NOTIFY_SOCKET", path.c_str(), 1);
  tell_service_manager();
  ::unsetenv("NOTIFY_SOCKET");
  tell_service_manager();

  char heard[64] = {};
  CHECK(::recv(manager.get(), heard, sizeof heard, MSG_DONTWAIT) == 7);
  CHECK(std::string(heard) == "READY=1");
  CHECK(::recv(manager.get(), heard, sizeof heard, MSG_DONTWAIT) < 0);
}

}  // namespace mendfs
