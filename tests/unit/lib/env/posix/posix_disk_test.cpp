#include "env/posix/disk/posix_disk.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <catch2/catch.hpp>
#include <csignal>
#include <filesystem>

#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs {
namespace {

struct DiskFixture {
  TemporaryDirectory directory;
  PosixLoop loop;
  std::unique_ptr<PosixDisk> disk = open();

  std::unique_ptr<PosixDisk> open() {
    Result<std::unique_ptr<PosixDisk>> opened = PosixDisk::open(loop, directory.path() + "/store");
    REQUIRE(opened.ok());
    return std::move(*opened);
  }
  std::unique_ptr<File> create(const std::string& name) {
    Result<std::unique_ptr<File>> file = disk->open(name, OpenMode::CreateNew);
    REQUIRE(file.ok());
    return std::move(*file);
  }
  /// A file that was just synced may leave the page cache: now its bytes have to be fetched.
  void forget_pages(const std::string& name) {
    const int descriptor = ::open((directory.path() + "/store/" + name).c_str(), O_RDONLY);
    REQUIRE(::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) == 0);
    ::close(descriptor);
  }
};

Result<void> write_text(File& file, std::uint64_t offset, std::string_view first, std::string_view second = "") {
  const std::array<ByteView, 2> pieces{bytes_of(first), bytes_of(second)};
  return file.write(offset, pieces);
}

TEST_CASE_METHOD(DiskFixture, "pieces are written one after the other and read back, short at the end", "[posix]") {
  const std::unique_ptr<File> file = create("data");
  REQUIRE(write_text(*file, 3, "abc", "defg").ok());
  CHECK(file->size().value() == 10);

  const Result<Buffer> whole = run_to_end(loop, file->read(3, 7, Reading::Around));
  REQUIRE(whole.ok());
  CHECK(text_of(*whole) == "abcdefg");
  const Result<Buffer> tail = run_to_end(loop, file->read(8, 100, Reading::Around));
  REQUIRE(tail.ok());
  CHECK(text_of(*tail) == "fg");
  CHECK(run_to_end(loop, file->read(10, 5, Reading::Passing)).value().empty());
  CHECK(text_of(file->read_now(0, 4).value()) == std::string_view("\0\0\0a", 4));
}

TEST_CASE_METHOD(DiskFixture, "several extents are read at once, cached or not, short at the end", "[posix]") {
  const std::shared_ptr<File> file = create("data");
  const std::shared_ptr<File> other = create("other");
  REQUIRE(write_text(*file, 0, std::string(200'000, 'a'), "end").ok());
  REQUIRE(write_text(*other, 0, "other").ok());
  REQUIRE(run_to_end(loop, file->sync()).ok());
  forget_pages("data");
  std::vector<Extent> extents{
      {file, 199'990, 100}, {other, 0, 5}, {file, 0, 100'000, Reading::Passing}, {file, 300'000, 5, Reading::Passing}};
  const Result<std::vector<Buffer>> read = run_to_end(loop, read_all(loop, std::move(extents)));
  REQUIRE(read.ok());
  REQUIRE(read->size() == 4);
  CHECK(text_of((*read)[0]) == "aaaaaaaaaaend");
  CHECK(text_of((*read)[1]) == "other");
  CHECK(text_of((*read)[2]) == std::string(100'000, 'a'));
  CHECK((*read)[3].empty());
}

TEST_CASE_METHOD(DiskFixture, "large reads give the same bytes wherever they begin and end, cached or not", "[posix]") {
  std::string text;
  for (int i = 0; i < 200'000; ++i) text += std::to_string(i);
  const std::unique_ptr<File> file = create("data");
  const auto check = [&](std::uint64_t offset, std::size_t size) {
    CAPTURE(offset, size);
    for (const Reading how : {Reading::Passing, Reading::Around}) {
      const Result<Buffer> read = run_to_end(loop, file->read(offset, size, how));
      REQUIRE(read.ok());
      CHECK(text_of(*read) == std::string_view(text).substr(offset, size));
    }
  };
  REQUIRE(write_text(*file, 0, text).ok());
  for (const bool is_cached : {true, false}) {
    if (!is_cached) {
      REQUIRE(run_to_end(loop, file->sync()).ok());
      forget_pages("data");
    }
    for (const std::uint64_t offset : {0, 1, 4095, 4096, 700'008}) {
      for (const std::size_t size : {10, 33'000, 262'144, 272'392}) check(offset, size);
      check(offset, text.size());
    }
    check(text.size() - 200'000, 200'000);
    check(text.size() - 10, 200'000);
  }
  // What was written a moment ago is only in the cache, beside pages that are only on the device.
  text.replace(500'000, 5, "fresh");
  REQUIRE(write_text(*file, 500'000, "fresh").ok());
  check(400'000, 300'000);
}

/// No two pages of it are the same.
std::string numbered_text(std::size_t size, int first) {
  std::string text;
  for (int i = first; text.size() < size; ++i) text += std::to_string(i);
  text.resize(size);
  return text;
}

TEST_CASE_METHOD(DiskFixture, "large appends are in the file at once, wherever they begin and end", "[posix]") {
  const std::unique_ptr<File> file = create("data");
  std::string text;
  for (const std::size_t size : {262'144, 131'073, 4095, 278'696, 7, 278'696, 3 << 20, 200'000}) {
    const std::string more = numbered_text(size, static_cast<int>(text.size()));
    REQUIRE(write_text(*file, text.size(), more.substr(0, 5), more.substr(5)).ok());
    text += more;
    REQUIRE(file->size().value() == text.size());
    // As the next process would find it after a kill.
    const std::unique_ptr<File> again = disk->open("data", OpenMode::Existing).value();
    REQUIRE((text_of(again->read_now(0, text.size()).value()) == text));
  }
  REQUIRE(run_to_end(loop, file->sync()).ok());
  forget_pages("data");
  CHECK((text_of(file->read_now(0, text.size()).value()) == text));
}

TEST_CASE_METHOD(DiskFixture, "a large read past the page cache sees an append that is not yet synced", "[posix]") {
  const std::unique_ptr<File> file = create("data");
  const std::string text = numbered_text(600'000, 0);
  REQUIRE(write_text(*file, 0, text.substr(0, 300'001)).ok());
  REQUIRE(run_to_end(loop, file->sync()).ok());
  forget_pages("data");
  REQUIRE(write_text(*file, 300'001, text.substr(300'001)).ok());
  const Result<Buffer> read = run_to_end(loop, file->read(0, text.size(), Reading::Passing));
  REQUIRE(read.ok());
  CHECK((text_of(*read) == text));
}

TEST_CASE_METHOD(DiskFixture, "a large append that does not fit fails, and leaves only its front", "[posix]") {
  // The kernel shortens a write to the limit.
  const rlim_t limit = GENERATE(131'072, 131'073, 299'999);
  const std::unique_ptr<File> file = create("data");
  const std::string text = numbered_text(300'000, 0);
  REQUIRE(write_text(*file, 0, text.substr(0, 100)).ok());
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
  const rlimit small{limit, before.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &small) == 0);
  const Result<void> written = write_text(*file, 100, text.substr(100));
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &before) == 0);
  std::signal(SIGXFSZ, handler);
  CHECK(written.code() == ErrorCode::FileTooBig);
  CHECK((text_of(file->read_now(0, 400'000).value()) == text.substr(0, limit)));
}

TEST_CASE_METHOD(DiskFixture, "more pieces than one system call takes are all written", "[posix]") {
  const std::unique_ptr<File> file = create("data");
  std::string text;
  for (int i = 0; i < 3000; ++i) text.push_back(static_cast<char>('a' + i % 26));
  std::vector<ByteView> pieces;
  for (std::size_t i = 0; i < text.size(); ++i) pieces.push_back(bytes_of(text).subspan(i, 1));
  REQUIRE(file->write(0, pieces).ok());
  CHECK(text_of(file->read_now(0, 4000).value()) == text);
}

TEST_CASE_METHOD(DiskFixture, "a read goes on after its file object was destroyed", "[posix]") {
  struct Reader {
    static Task<std::string> run(Disk* disk, std::unique_ptr<File> file) {
      (void)co_await file->sync();
      file.reset();
      Result<void> synced = co_await disk->sync_directory("");
      co_return synced.ok() ? "synced" : "failed";
    }
  };
  std::unique_ptr<File> file = create("data");
  REQUIRE(write_text(*file, 0, "x").ok());
  file->start_writeback();
  CHECK(run_to_end(loop, Reader::run(disk.get(), std::move(file))) == "synced");
}

TEST_CASE_METHOD(DiskFixture, "a preallocated file has its size, reads as zeros and keeps what it had", "[posix]") {
  const std::unique_ptr<File> file = create("log");
  REQUIRE(write_text(*file, 0, "head").ok());
  REQUIRE(file->preallocate(100'000).ok());
  CHECK(file->size().value() == 100'000);
  const Buffer content = file->read_now(0, 100'000).value();
  CHECK(text_of(content).substr(0, 4) == "head");
  CHECK(text_of(content).substr(4) == std::string(100'000 - 4, '\0'));
  REQUIRE(file->preallocate(10).ok());
  CHECK(file->size().value() == 100'000);
}

/// What files of this process take that lie under `directory` and have no name.
std::uint64_t nameless_bytes(const std::string& directory) {
  std::uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code error;
    const std::string target = std::filesystem::read_symlink(entry.path(), error).string();
    struct stat status {};
    if (!target.starts_with(directory) || !target.ends_with(" (deleted)")) continue;
    if (::stat(entry.path().c_str(), &status) == 0) bytes += static_cast<std::uint64_t>(status.st_blocks) * 512;
  }
  return bytes;
}

TEST_CASE_METHOD(DiskFixture, "space is held by a file that has no name", "[posix]") {
  Result<std::unique_ptr<HeldSpace>> held = disk->hold(1u << 20);
  // Not every filesystem knows how.
  if (!held && held.code() != ErrorCode::NoSpace) return;
  REQUIRE(held);
  CHECK(disk->list("").value().empty());
  CHECK(nameless_bytes(directory.path()) >= 1u << 20);
  (*held)->shrink(64u << 10);
  CHECK(nameless_bytes(directory.path()) < 1u << 20);
  held->reset();
  CHECK(nameless_bytes(directory.path()) == 0);
}

TEST_CASE_METHOD(DiskFixture, "open modes say what is there", "[posix]") {
  CHECK(disk->open("a", OpenMode::Existing).code() == ErrorCode::NotFound);
  CHECK(disk->open("a", OpenMode::OpenOrCreate).ok());
  CHECK(disk->open("a", OpenMode::CreateNew).code() == ErrorCode::Exists);
  CHECK(disk->open("a", OpenMode::Existing).ok());
}

TEST_CASE_METHOD(DiskFixture, "names and directories: make, list, rename, remove", "[posix]") {
  REQUIRE(disk->make_directory("sub").ok());
  REQUIRE(disk->make_directory("sub").ok());
  REQUIRE(write_text(*create("sub/b"), 0, "12345").ok());
  (void)create("sub/a");
  (void)create("top");

  const auto root = disk->list("").value();
  REQUIRE(root.size() == 2);  // the lock does not show
  CHECK((root[0].name == "sub" && root[0].is_directory));
  CHECK(root[1].name == "top");
  const auto sub = disk->list("sub").value();
  REQUIRE(sub.size() == 2);
  CHECK(sub[0].name == "a");
  CHECK((sub[1].name == "b" && sub[1].size == 5));

  REQUIRE(disk->rename("sub/b", "top").ok());
  CHECK(text_of(disk->open("top", OpenMode::Existing).value()->read_now(0, 9).value()) == "12345");
  CHECK(disk->remove_now("sub/b").code() == ErrorCode::NotFound);
  REQUIRE(disk->remove_now("sub/a").ok());
  REQUIRE(disk->remove_now("sub").ok());
  CHECK(disk->list("sub").code() == ErrorCode::NotFound);
}

TEST_CASE_METHOD(DiskFixture, "a removed file is let go before its removal ends", "[posix]") {
  const auto open_files = [] {
    const std::filesystem::directory_iterator descriptors("/proc/self/fd");
    return std::distance(begin(descriptors), end(descriptors));
  };
  REQUIRE(write_text(*create("a"), 0, "12345").ok());
  const auto before = open_files();
  REQUIRE(run_to_end(loop, disk->remove("a")).ok());
  CHECK(open_files() == before);
  CHECK(disk->open("a", OpenMode::Existing).code() == ErrorCode::NotFound);
  CHECK(run_to_end(loop, disk->remove("a")).code() == ErrorCode::NotFound);
}

TEST_CASE_METHOD(DiskFixture, "names that lead out of the directory or deeper than two levels are refused", "[posix]") {
  for (const std::string& name :
       {std::string(""), std::string(".."), std::string("../x"), std::string("a/.."), std::string("/etc/passwd"),
        std::string("a/b/c"), std::string("a/"), std::string("."), std::string("a\0b", 3), std::string("lock")}) {
    CAPTURE(name);
    CHECK(disk->open(name, OpenMode::OpenOrCreate).code() == ErrorCode::InvalidArgument);
    CHECK(run_to_end(loop, disk->remove(name)).code() == ErrorCode::InvalidArgument);
    CHECK(disk->remove_now(name).code() == ErrorCode::InvalidArgument);
    CHECK(disk->rename(name, "x").code() == ErrorCode::InvalidArgument);
  }
}

TEST_CASE_METHOD(DiskFixture, "a directory serves one process at a time, and the refusal names it", "[posix]") {
  const Result<std::unique_ptr<PosixDisk>> second = PosixDisk::open(loop, directory.path() + "/store");
  REQUIRE(second.code() == ErrorCode::Busy);
  CHECK(second.error().message.find(directory.path() + "/store") != std::string::npos);
  disk.reset();
  CHECK(PosixDisk::open(loop, directory.path() + "/store").ok());
}

TEST_CASE_METHOD(DiskFixture, "small files are replaced whole", "[posix]") {
  REQUIRE(run_to_end(loop, replace_file(*disk, "super", "first")).ok());
  REQUIRE(run_to_end(loop, replace_file(*disk, "super", "2")).ok());
  CHECK(read_small_file(*disk, "super", 100).value() == "2");
  CHECK(read_small_file(*disk, "super", 0).code() == ErrorCode::Corruption);
}

TEST_CASE_METHOD(DiskFixture, "directories on one disk share its space and its life", "[posix]") {
  const DiskSpace space = disk->space().value();
  CHECK(space.total_bytes >= space.free_bytes);
  CHECK(space.total_bytes > 0);
  const auto neighbour = PosixDisk::open(loop, directory.path() + "/neighbour").value();
  CHECK(neighbour->space()->id == space.id);
  CHECK(space.id != 0);
  CHECK(neighbour->boot_id() == disk->boot_id());
}

TEST_CASE("a directory that cannot be made is a sentence", "[posix]") {
  PosixLoop loop;
  const auto opened = PosixDisk::open(loop, "/proc/mendfs");
  REQUIRE(!opened.ok());
  CHECK(opened.error().message.find("/proc/mendfs") != std::string::npos);
}

}  // namespace
}  // namespace mendfs
