// Which files cannot be read, and which would be lost without some dataservers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace mendfs::answers {

struct DamagedFile {
  std::string path;
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::string reason;  // away, lost or damaged

  template <class V>
  void fields(V& v) {
    v("path", path);
    v("inode", inode);
    v("size", size);
    v("reason", reason);
  }
};

/// The answer to ns.damaged and ns.damaged_trash.
struct DamagedPage {
  std::vector<DamagedFile> files;
  std::string next;  // empty on the last page

  template <class V>
  void fields(V& v) {
    v("files", files);
    v("next", next);
  }
};

/// Counts the files that have the same copies and write minimum.
struct LossTally {
  std::uint32_t copies = 0;
  std::uint32_t write_min = 0;
  std::uint64_t lost = 0;
  std::uint64_t read_only = 0;
  std::uint64_t unaffected = 0;

  template <class V>
  void fields(V& v) {
    v("copies", copies);
    v("write_min", write_min);
    v("lost", lost);
    v("read_only", read_only);
    v("unaffected", unaffected);
  }
};

/// The answer to ns.loss.
struct LossPage {
  std::vector<LossTally> kinds;
  std::string next;  // empty on the last page

  template <class V>
  void fields(V& v) {
    v("kinds", kinds);
    v("next", next);
  }
};

}  // namespace mendfs::answers
