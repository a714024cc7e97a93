// What a dataserver answers about the blocks that it stores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rpc/value.h"

namespace mendfs::answers {

/// file.list answers a list of these.
struct StoredFile {
  std::uint64_t inode = 0;
  std::uint64_t blocks = 0;

  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("blocks", blocks);
  }
};

/// The answer to block.get. block.list answers a list of them, without data.
struct Block {
  std::uint64_t block = 0;
  std::string state;  // data, absent, hole, unknown, lost or bad
  std::string version;
  std::uint64_t cut = 0;
  std::optional<std::uint32_t> copy;  // empty if this dataserver is no replica any more
  std::optional<std::uint32_t> primary;
  std::optional<std::string> digest;
  std::optional<rpc::Bytes> data;

  template <class V>
  void fields(V& v) {
    v("block", block);
    v("state", state);
    v("version", version);
    v("cut", cut);
    v("copy", copy);
    v("primary", primary);
    v("digest", digest);
    v("data", data);
  }
};

/// The answer to the methods that write a block.
struct WrittenBlock {
  std::string version;
  std::vector<std::uint32_t> holders;

  template <class V>
  void fields(V& v) {
    v("version", version);
    v("holders", holders);
  }
};

/// The answer to block.verify.
struct VerifiedBlocks {
  std::uint64_t good = 0;
  std::vector<std::uint64_t> bad;

  template <class V>
  void fields(V& v) {
    v("good", good);
    v("bad", bad);
  }
};

/// The answer to block.repair.
struct RepairedBlocks {
  std::uint64_t repaired = 0;

  template <class V>
  void fields(V& v) {
    v("repaired", repaired);
  }
};

/// The answer to block.corrupt.
struct CorruptedBlock {
  std::uint64_t block = 0;
  std::uint32_t byte = 0;
  std::uint32_t old_value = 0;
  std::uint32_t new_value = 0;
  std::string what;

  template <class V>
  void fields(V& v) {
    v("block", block);
    v("byte", byte);
    v("old", old_value);
    v("new", new_value);
    v("what", what);
  }
};

}  // namespace mendfs::answers
