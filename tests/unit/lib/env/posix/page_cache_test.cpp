#include "env/posix/disk/page_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <tuple>
#include <vector>

#include "env/posix/system/file_descriptor.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {

TEST_CASE("what the page cache has of a file is known without fetching it", "[posix]") {
  constexpr std::size_t kPages = 300;
  const std::size_t page = page_cache::page_size();
  const TemporaryDirectory directory;
  const FileDescriptor file(::open((directory.path() + "/file").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  const std::vector<char> content(kPages * page, 'x');
  REQUIRE(::write(file.get(), content.data(), content.size()) == static_cast<ssize_t>(content.size()));
  for (const auto has_all : {page_cache::has_all, page_cache::has_all_by_mapping}) {
    CHECK(has_all(file.get(), 0, content.size()));
    CHECK(has_all(file.get(), page - 1, 2));
    REQUIRE(::fdatasync(file.get()) == 0);
    REQUIRE(::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED) == 0);
    CHECK_FALSE(has_all(file.get(), 0, content.size()));
    CHECK_FALSE(has_all(file.get(), page + 900, 1));
    // Only the last page comes back.
    REQUIRE(::pwrite(file.get(), content.data(), page, (kPages - 1) * page) > 0);
    CHECK(has_all(file.get(), content.size() - 10, 10));
    CHECK_FALSE(has_all(file.get(), content.size() - page - 900, page + 900));
    REQUIRE(::pwrite(file.get(), content.data(), content.size(), 0) > 0);
  }
}

TEST_CASE("the pages that bytes touch depend on how large pages are", "[posix]") {
  using page_cache::pages_of;
  const auto [size, first, count] = GENERATE(std::tuple{4096, 24, 2}, std::tuple{16384, 6, 1}, std::tuple{65536, 1, 1});
  const page_cache::Pages pages = pages_of(100'000, 4000, static_cast<std::size_t>(size));
  CHECK(pages.first == static_cast<std::uint64_t>(first));
  CHECK(pages.count == static_cast<std::size_t>(count));
  // One that begins with a page and ends with it, and both neighbours.
  const auto page = static_cast<std::size_t>(size);
  CHECK(pages_of(3 * page, page, page).count == 1);
  CHECK(pages_of(3 * page - 1, page + 2, page).count == 3);
}

}  // namespace mendfs
