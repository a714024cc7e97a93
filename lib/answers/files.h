// What the leading metaserver answers about files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "block/inherited_settings.h"
#include "block/types.h"

namespace mendfs::answers {

/// The answer to ns.stat.
struct FileStat {
  std::uint64_t inode = 0;
  std::string type;
  std::string mode;  // in octal
  std::uint64_t links = 0;
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::uint64_t size = 0;
  std::int64_t atime_ns = 0;
  std::int64_t mtime_ns = 0;
  std::int64_t ctime_ns = 0;

  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("type", type);
    v("mode", mode);
    v("links", links);
    v("uid", uid);
    v("gid", gid);
    v("size", size);
    v("atime_ns", atime_ns);
    v("mtime_ns", mtime_ns);
    v("ctime_ns", ctime_ns);
  }
};

/// ns.list answers a list of these.
struct FolderEntry {
  std::string name;
  std::uint64_t cookie = 0;
  FileStat stat;

  template <class V>
  void fields(V& v) {
    v("name", name);
    v.decimal("cookie", cookie);
    v.flat(stat);
  }
};

struct FileLayer {
  std::uint64_t data_number = 0;
  std::uint64_t limit = 0;
  std::uint64_t references = 0;
  std::optional<std::uint64_t> cut;

  template <class V>
  void fields(V& v) {
    v("data_number", data_number);
    v("limit", limit);
    v("references", references);
    v("cut", cut);
  }
};

/// The answer to ns.locate.
struct FileLocation {
  FileStat stat;
  std::string cluster;
  std::uint64_t data_number = 0;
  Layout layout;
  std::vector<Cut> cuts;
  std::vector<FileLayer> layers;
  std::vector<std::string> addresses;  // by server ID
  std::vector<std::string> hosts;      // by server ID
  std::uint64_t host_count = 0;
  std::vector<std::vector<std::uint32_t>> holders;  // by column

  /// Whether the layout is possible, and each column has replicas with addresses. Ask before you index by them.
  bool is_valid() const;
  template <class V>
  void fields(V& v) {
    v.flat(stat);
    v("cluster", cluster);
    v("data_number", data_number);
    v.flat(layout);
    v("cuts", cuts);
    v("layers", layers);
    v("addresses", addresses);
    v("hosts", hosts);
    v("host_count", host_count);
    v("holders", holders);
  }
};

struct UnmigratedFile {
  std::string path;
  std::string reason;

  template <class V>
  void fields(V& v) {
    v("path", path);
    v("reason", reason);
  }
};

/// The answer to ns.set_redundancy.
struct Redundancy {
  std::uint32_t copies = 0;
  std::uint32_t write_min = 0;
  std::uint32_t block_size = 0;
  std::uint32_t stripe_size = 0;
  InheritedSettings inherited;
  std::string survives;
  std::string warning;
  std::uint64_t following = 0;  // how many folders are still being migrated
  std::vector<UnmigratedFile> waiting;

  template <class V>
  void fields(V& v) {
    v("copies", copies);
    v("write_min", write_min);
    v("block_size", block_size);
    v("stripe_size", stripe_size);
    v.flat(inherited);
    v("survives", survives);
    v("warning", warning);
    v("following", following);
    v("waiting", waiting);
  }
};

/// locks.list answers a list of these.
struct Lock {
  std::uint64_t inode = 0;
  std::string path;
  std::string state;  // held or waiting
  std::string kind;   // flock, fcntl or delegation
  std::string type;   // shared or exclusive
  std::string bytes;
  std::string session;
  std::optional<std::string> client;  // empty if the session has ended
  std::uint32_t pid = 0;
  std::int64_t since_ms = 0;

  template <class V>
  void fields(V& v) {
    v.decimal("inode", inode);
    v("path", path);
    v("state", state);
    v("kind", kind);
    v("type", type);
    v("bytes", bytes);
    v("session", session);
    v("client", client);
    v("pid", pid);
    v("since_ms", since_ms);
  }
};

}  // namespace mendfs::answers
