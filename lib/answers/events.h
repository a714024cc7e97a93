// What has happened to the data: damage that dataservers have found, and what came into the trash or left it early.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace mendfs::answers {

/// ns.block_paths takes a list of these.
struct BlockPlace {
  std::uint64_t inode = 0;
  std::uint64_t first = 0;
  std::uint64_t blocks = 0;

  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("first", first);
    v("blocks", blocks);
  }
};

/// ns.block_paths answers one for each place. It is empty if no file was found.
struct BlockOwner {
  std::optional<std::string> path;
  std::optional<std::string> kept_in;  // file, snapshot, trash or past

  template <class V>
  void fields(V& v) {
    v("path", path);
    v("kept_in", kept_in);
  }
};

/// The answer to ns.paths: paths by inode, in decimal.
using InodePaths = std::map<std::string, std::string>;

/// events.list answers a list of these.
struct DamageEvent {
  std::uint64_t number = 0;
  std::int64_t found_ns = 0;
  std::string found_by;  // read, scrub, rebuild, write or tool
  std::optional<std::string> session;
  BlockPlace place;
  std::string what;  // damaged, missing, old or emptied
  bool mended = false;
  std::optional<std::uint32_t> source;
  double seconds = 0;

  template <class V>
  void fields(V& v) {
    v("number", number);
    v("found_ns", found_ns);
    v("found_by", found_by);
    v("session", session);
    v.flat(place);
    v("what", what);
    v("mended", mended);
    v("source", source);
    v("seconds", seconds);
  }
};

struct TrashEvent {
  std::int64_t found_ns = 0;
  std::string what;  // orphans, or expired early
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::optional<bool> held;             // the orphans stay until the trash is emptied
  std::optional<std::uint32_t> server;  // the dataserver that needed the space

  template <class V>
  void fields(V& v) {
    v("found_ns", found_ns);
    v("what", what);
    v("files", files);
    v("bytes", bytes);
    v("held", held);
    v("server", server);
  }
};

}  // namespace mendfs::answers
