#include "fuseclient/keeper/device.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <array>
#include <cerrno>

#include "fuseclient/system/convert.h"
#include "fuseclient/system/detach.h"
#include "fuseclient/system/mountinfo.h"
#include "fuseclient/system/process.h"

namespace mendfs::fuse {

namespace {

/// FUSE_NOTIFY_RESEND, which the headers of Debian 12 lack.
constexpr int kNotifyResend = 7;

std::string device_at(const std::string& mountpoint) {
  const auto mounted = mounted_at(parse_mountinfo(read_text_file("/proc/self/mountinfo")), mountpoint);
  return mounted ? mounted->device : "";
}

}  // namespace

Result<Device> Device::mount(const std::string& mountpoint, const MountOptions& options) {
  std::string program = "fuseclient";
  std::string flag = "-o";
  std::string list = libfuse_options(options);
  std::array<char*, 4> words = {program.data(), flag.data(), list.data(), nullptr};
  fuse_args arguments = FUSE_ARGS_INIT(3, words.data());
  const fuse_lowlevel_ops none{};
  fuse_session* const session = fuse_session_new(&arguments, &none, sizeof none, nullptr);
  fuse_opt_free_args(&arguments);
  if (session == nullptr)
    return Error{ErrorCode::InvalidArgument, fmt::format("libfuse refuses the mount options \"{}\"", list)};
  Device device;
  if (fuse_session_mount(session, mountpoint.c_str()) == 0)
    device.device_ = FileDescriptor(::fcntl(fuse_session_fd(session), F_DUPFD_CLOEXEC, 0));
  fuse_session_destroy(session);
  if (!device.device_.valid())
    return Error{ErrorCode::Io, fmt::format("cannot mount on {}; libfuse has said why just above", mountpoint)};
  device.mountpoint_ = mountpoint;
  device.number_ = device_at(mountpoint);
  return device;
}

Result<int> Device::for_requests() {
  if (clone_.valid()) return clone_.get();
  FileDescriptor clone(::open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK));
  auto original = static_cast<std::uint32_t>(device_.get());
  if (!clone.valid() || ::ioctl(clone.get(), FUSE_DEV_IOC_CLONE, &original) != 0)
    return error_from_errno(errno, "clone /dev/fuse");
  clone_ = std::move(clone);
  return clone_.get();
}

void Device::take_requests_back(bool resend) {
  const fuse_out_header notification{.len = sizeof(fuse_out_header), .error = kNotifyResend, .unique = 0};
  if (resend) static_cast<void>(!::write(device_.get(), &notification, sizeof notification));
  clone_ = FileDescriptor();
}

Result<void> Device::detach() const {
  // After an unmount, the next mount may get the same number.
  pollfd ended{.fd = device_.get(), .events = 0, .revents = 0};
  if (::poll(&ended, 1, 0) > 0) return {};
  return device_at(mountpoint_) == number_ ? detach_mount(mountpoint_) : Result<void>();
}

}  // namespace mendfs::fuse
