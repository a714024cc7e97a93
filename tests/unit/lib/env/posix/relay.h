// Passes TCP connections on to a server of this machine, which its clients would otherwise find by its Unix socket, and
// remembers what went by.
#pragma once

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "env/posix/system/file_descriptor.h"

namespace mendfs {

inline sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

inline FileDescriptor connect_to(std::uint16_t port) {
  FileDescriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const sockaddr_in address = loopback(port);
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return FileDescriptor();
  return socket;
}

class Relay {
 public:
  explicit Relay(std::uint16_t target) : target_(target), listening_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    ::bind(listening_.get(), reinterpret_cast<sockaddr*>(&address), size);
    ::listen(listening_.get(), 64);
    ::getsockname(listening_.get(), reinterpret_cast<sockaddr*>(&address), &size);
    port_ = ntohs(address.sin_port);
    accepting_ = std::thread([this] { accept_all(); });
  }
  ~Relay() {
    ::shutdown(listening_.get(), SHUT_RDWR);
    accepting_.join();
    for (const FileDescriptor& near : accepted_) ::shutdown(near.get(), SHUT_RDWR);
    for (std::thread& pump : pumps_) pump.join();
  }
  Relay(const Relay&) = delete;

  std::uint16_t port() const { return port_; }
  std::string seen() {
    const std::lock_guard guard(mutex_);
    return seen_;
  }

 private:
  void accept_all() {
    while (true) {
      FileDescriptor near(::accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC));
      if (!near.valid()) return;
      pumps_.emplace_back([this, number = near.get()] { pump(number); });
      accepted_.push_back(std::move(near));
    }
  }

  void pump(int near) {
    const FileDescriptor far = connect_to(target_);
    std::array<pollfd, 2> ends{pollfd{near, POLLIN, 0}, pollfd{far.get(), POLLIN, 0}};
    std::array<char, 64u << 10> bytes;
    while (::poll(ends.data(), ends.size(), -1) > 0) {
      for (std::size_t i = 0; i < ends.size(); ++i) {
        if (ends[i].revents == 0) continue;
        const ssize_t size = ::recv(ends[i].fd, bytes.data(), bytes.size(), 0);
        if (size <= 0) return end(near);
        remember({bytes.data(), static_cast<std::size_t>(size)});
        for (ssize_t sent = 0; sent < size;) {
          const ssize_t more = ::send(ends[1 - i].fd, bytes.data() + sent, size - sent, MSG_NOSIGNAL);
          if (more <= 0) return end(near);
          sent += more;
        }
      }
    }
  }

  static void end(int near) { ::shutdown(near, SHUT_RDWR); }

  void remember(std::string_view bytes) {
    const std::lock_guard guard(mutex_);
    seen_ += bytes;
  }

  std::uint16_t target_;
  FileDescriptor listening_;
  std::uint16_t port_ = 0;
  std::mutex mutex_;
  std::string seen_;
  std::vector<FileDescriptor> accepted_;
  std::vector<std::thread> pumps_;
  std::thread accepting_;
};

}  // namespace mendfs
