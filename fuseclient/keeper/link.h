// What the keeper of a mount and a worker say to each other. A keeper runs for as long as its mount, with the workers
// of all later releases. So words are only added, unknown ones are ignored, and the structs do not change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/logger.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs::fuse {

/// The process name of a worker, and its argv[0]. Its standard input is the link.
constexpr const char* kWorkerName = "mendfs-worker";

enum class Word : char {
  // From the keeper.
  Setup = 's',   // the first of all; WorkerSetup
  Begin = 'b',   // WorkerTurn, and the ledger's memory, which is this worker's now
  Device = 'd',  // "major:minor", and the descriptors for notifications and for requests
  HandOver = 'h',
  End = 'e',
  // From a worker.
  Fit = 'F',          // a candidate could take over; its version
  WantsDevice = 'D',  // it is mounted then, if it is not yet
  Mounted = 'M',      // the kernel has its first answer
  Serves = 'S',
  IsSteady = 'T',     // it has served for a while
  Metaservers = 'A',  // their addresses, as they are now
  Stays = 'N',        // it cannot hand over; why
  WantsEnd = 'W',     // it has got a signal
  // The last words of a worker. Without one it has crashed.
  Failed = 'X',  // why
  HandedOver = 'H',
  Ended = 'E',
};

/// The command line, with absolute paths.
struct WorkerSetup {
  std::string mountpoint;
  std::string metaservers;
  std::vector<std::string> dataservers;
  std::vector<std::string> option_lists;
  std::string subdir;
  LogLevel log_level = LogLevel::Info;
  std::string log_file;
  std::string key_file;
  bool is_candidate = false;  // another worker still serves
  template <class V>
  void fields(V& v) {
    v("mountpoint", mountpoint);
    v("metaservers", metaservers);
    v("dataservers", dataservers);
    v("option_lists", option_lists);
    v("subdir", subdir);
    v("log_level", log_level);
    v("log_file", log_file);
    v("key_file", key_file);
    v("is_candidate", is_candidate);
  }
};

/// The text of Word::Setup names kPromisedLevel, which the keepers of earlier releases do not.
std::string pack_setup(const WorkerSetup& setup);
/// Fails with NotSupported, and says what to do, if the keeper is of a release before kPromisedLevel.
Result<WorkerSetup> unpack_setup(std::string_view text);

struct WorkerTurn {
  bool follows_crash = false;
  std::uint64_t crashes = 0;  // of all workers so far
  std::uint64_t upgrades = 0;
  template <class V>
  void fields(V& v) {
    v("follows_crash", follows_crash);
    v("crashes", crashes);
    v("upgrades", upgrades);
  }
};

struct LinkMessage {
  Word word{};
  std::string text;
  std::vector<FileDescriptor> files;
};

class Link {
 public:
  explicit Link(FileDescriptor socket) : socket_(std::move(socket)) {}
  int descriptor() const { return socket_.get(); }

  /// With two files at most. If the other one has ended, receive() says so.
  void send(Word word, const std::string& text = {}, const std::vector<int>& files = {}) const;
  /// Whether receive() would return at once.
  bool has_news() const;
  /// Nothing: the other one has ended.
  std::optional<LinkMessage> receive() const;

 private:
  FileDescriptor socket_;
};

}  // namespace mendfs::fuse
