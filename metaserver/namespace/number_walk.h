// Which numbers the metadata has given out, and which of them it still uses: all as of one moment, whatever happens
// during the walk. Who keeps a number anywhere but in the record of an inode must add it here. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "block/number_page.h"
#include "metaserver/namespace/cold_view.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// Takes 4 bytes for each span of numbers.
class NumberSet {
 public:
  void add(InodeNumber number) { pages_.try_emplace(NumberPage::first_of(number), number).first->second.add(number); }
  NumberPage page_of(InodeNumber number) const;

 private:
  std::map<InodeNumber, NumberPage> pages_;
};

struct Numbers {
  NumberSet inodes;                  // also of the trash, of layers, and of what is being deleted
  NumberSet data;                    // under which these have bytes
  std::set<InodeNumber> last_given;  // of each epoch. A power cut or a restore may have taken later ones
  InodeNumber end = 0;               // numbers from here on are still to be given out
  std::uint64_t inode_count = 0;
  std::int64_t given_up = 0;  // as CensusResult::given_up

  NumberPage given_in_page_of(InodeNumber number) const;
  /// Skips the pages, from that of `first` on, in which no number was given out. Returns `end` at most.
  InodeNumber next_given_page(InodeNumber first) const;
};

class NumberWalk {
 public:
  /// Requires: `view` is as of Namespace::applied_index() now. That is the moment.
  static Result<NumberWalk> begin(Namespace& names, std::unique_ptr<ColdView> view);

  bool is_done() const { return view_ == nullptr; }
  /// Reads some hundred inodes.
  Task<Result<void>> step();
  /// Requires: is_done().
  Numbers take() { return std::move(numbers_); }

 private:
  const Namespace* names_ = nullptr;
  std::unique_ptr<ColdView> view_;
  InodeNumber next_ = 0;
  Numbers numbers_;
};

}  // namespace mendfs::metaserver
