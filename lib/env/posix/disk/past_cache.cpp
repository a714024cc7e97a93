#include "env/posix/disk/past_cache.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <string>

#include "env/posix/disk/page_cache.h"

namespace mendfs {

Buffer allocate_pages(std::size_t count) {
  const std::size_t page_size = page_cache::page_size();
  const Buffer memory = Buffer::allocate((count + 1) * page_size - 1);
  const std::size_t past_page = reinterpret_cast<std::uintptr_t>(memory.data()) % page_size;
  return memory.slice(past_page == 0 ? 0 : page_size - past_page, count * page_size);
}

const std::shared_ptr<FileDescriptor>& PastCache::descriptor() {
  if (direct_ == nullptr) {
    const std::string same = fmt::format("/proc/self/fd/{}", file_->get());
    direct_ = std::make_shared<FileDescriptor>(::open(same.c_str(), O_RDWR | O_CLOEXEC | O_DIRECT));
  }
  return direct_;
}

std::size_t PastCache::write(std::uint64_t offset, ByteView pages) {
  if (!descriptor()->valid()) return 0;
  const ssize_t written = ::pwrite(direct_->get(), pages.data(), pages.size(), static_cast<off_t>(offset));
  return written < 0 ? 0 : static_cast<std::size_t>(written);
}

}  // namespace mendfs
