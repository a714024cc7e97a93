// The files of one folder, each known by an ID as well: the SHA-256 of its name, in hex. So an ID needs no list of its
// own, and a file that somebody puts there through a mount has one too. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "env/threads.h"
#include "gateway/files/tree.h"
#include "gateway/files/upload.h"

namespace mendfs::gateway {

/// Folders in it that the gateway uses itself.
constexpr const char* kKeysFolder = ".keys";
constexpr const char* kCheckpointsFolder = ".checkpoints";

std::string id_of_name(const std::string& name);
std::string in_hex(ByteView bytes);

/// Each file is on at least three dataservers. So many of them have to be there for it to be stored.
enum class Quorum : std::uint32_t { One = 1, Two = 2 };

class Collection {
 public:
  struct Item {
    std::string id;
    std::string name;
    protocol::Attributes attributes;
  };
  struct Added {
    Item item;
    std::string checksum;       // SHA-256 of the content, in hex
    std::uint32_t version = 1;  // counts the uploads under this name
  };
  struct Page {
    std::vector<Item> items;
    std::optional<std::uint64_t> next;  // for list(); nothing: this was the last one
  };
  /// A file that has come and has no name yet. It goes when this does, unless it is given one.
  struct Received {
    Draft draft;
    std::string checksum;
  };

  /// The folders are made when the first file comes.
  Collection(Tree& tree, Uploads& uploads, Threads& threads, Path folder)
      : tree_(tree), uploads_(uploads), threads_(threads), folder_(std::move(folder)), learning_(tree.loop()) {}

  /// Replaces a file of this name.
  Task<Result<Added>> add(std::string name, ByteSource& source, Quorum quorum);
  /// The same in two steps. `name`: "" if it is not known yet; else it is refused at once if no file may have it.
  Task<Result<Received>> receive(std::string name, ByteSource& source, Quorum quorum);
  Task<Result<Added>> put(std::string name, Received received, Condition condition = {});
  /// By its ID; what has none that is known is looked for under that name.
  Task<Result<Item>> find(std::string id);
  /// At most 1,024 files. `after`: 0, or `next` of the page before.
  Task<Result<Page>> list(std::uint64_t after);
  /// The folder whose new files are kept like this: the one of the files, or that of the keys in it. A missing folder
  /// is created with these settings. An existing folder keeps its own, which only an administrator may change.
  Task<Result<Path>> folder_for(Quorum quorum);
  Path path_of(const std::string& name) const;

 private:
  Task<Result<protocol::Attributes>> find_named(std::string name);
  Task<Result<void>> learn_names();

  Tree& tree_;
  Uploads& uploads_;
  Threads& threads_;
  const Path folder_;
  std::unordered_map<std::string, std::string> names_;  // by their IDs; some may be gone
  std::uint64_t listed_change_ = 0;                     // the folder's change number when all were listed
  Mutex learning_;
};

}  // namespace mendfs::gateway
