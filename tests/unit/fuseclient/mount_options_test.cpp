#include "fuseclient/system/mount_options.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::fuse;

TEST_CASE("mount options are taken as mount takes them, later words win", "[fuse]") {
  MountOptions options;
  REQUIRE(add_mount_options("ro,allow_other,timeout=30,noatime,fsname=box,metrics=9100,threads=3", options).ok());
  CHECK(options.metrics_port == 9100);
  CHECK(options.thread_count == 3);
  CHECK((options.audit && options.auto_cache));
  REQUIRE(add_mount_options("rw,suid,,noexec,default_permissions,noaudit,noauto_cache", options).ok());
  CHECK_FALSE(options.read_only);
  CHECK(options.allow_other);
  CHECK(options.noatime);
  CHECK((!options.auto_cache && !options.audit));
  REQUIRE(add_mount_options("auto_cache", options).ok());
  CHECK(options.auto_cache);
  CHECK(options.timeout == std::chrono::seconds(30));
  CHECK(libfuse_options(options) == "default_permissions,subtype=mendfs,fsname=box,allow_other,noatime,suid,noexec");
}

TEST_CASE("a folder is named by an option, or behind the metaservers", "[fuse]") {
  MountOptions options;
  CHECK(take_subdir("m0:1111,m1", options) == "m0:1111,m1");
  CHECK(options.subdir.empty());
  CHECK(take_subdir("m0,m1:5,[::1],7:/a,b:/c", options) == "m0:1111,m1:5,[::1]:1111,7");
  CHECK(options.subdir == "/a,b:/c");
  REQUIRE(add_mount_options("subdir=lab", options).ok());
  CHECK(options.subdir == "lab");
  CHECK_FALSE(add_mount_options("subdir=", options).ok());
}

TEST_CASE("a name of the filesystem may have commas", "[fuse]") {
  MountOptions options;
  REQUIRE(add_mount_options(R"(fsname=m0:1\,m1:1\\,noatime)", options).ok());
  CHECK(options.fsname == R"(m0:1,m1:1\)");
  CHECK(libfuse_options(options) == R"(default_permissions,subtype=mendfs,fsname=m0:1\,m1:1\\,noatime)");
}

TEST_CASE("permissions are the kernel's to check, whatever is asked", "[fuse]") {
  CHECK(libfuse_options(MountOptions{}) == "default_permissions,subtype=mendfs,fsname=mendfs");
}

TEST_CASE("a wrong mount option is named", "[fuse]") {
  const std::string word = GENERATE(as<std::string>(), "alow_other", "timeout=", "timeout=soon", "timeout=-1",
                                    "timeout=9999999999", "timeout=1.5", "metrics=0", "metrics=65536",
                                    "metrics=localhost", "threads=0", "threads=65", "threads=2x", "fsname=", "ro ");
  MountOptions options;
  const Result<void> added = add_mount_options("noatime," + word, options);
  REQUIRE_FALSE(added.ok());
  CHECK(added.code() == ErrorCode::InvalidArgument);
  CHECK_THAT(added.error().message, Catch::Contains(word));
}
