// How much longer the quotas let files become. Bytes never pass the metaserver, so each mount holds itself back: by the
// room that it was told last, less what it has written and not reported. Pure; loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "client/state/open_file.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::client {

class Rooms {
 public:
  /// Of any answer. `epoch`: the start of the metaserver that gave it.
  void learn(const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Of an answer about this file alone: these are all quotas above it.
  void learn(const File& file, const std::vector<protocol::Room>& rooms, std::uint64_t epoch);
  /// Forgets the files that are no more.
  void forget_unused();

  /// Whether the file may become so much longer.
  bool admit(const File& file, std::uint64_t more);
  /// Files below a quota that are longer than the metaserver knows.
  std::vector<File> unreported();

 private:
  struct Known {
    std::uint64_t bytes = 0;
    Change as_of;
  };
  struct Limited {
    std::weak_ptr<OpenFile> file;
    std::vector<InodeNumber> directories;
  };

  std::map<InodeNumber, Known> rooms_;  // by directory
  std::map<InodeNumber, Limited> files_;
  std::map<InodeNumber, std::weak_ptr<OpenFile>> growing_;  // of these, all that may have something unreported
};

}  // namespace mendfs::client
