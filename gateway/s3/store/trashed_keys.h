// The keys that have a file in the trash. The metaserver lists its trash in no order, so a listing reads all that is
// below its prefix, and keeps that for its later pages. Loop thread only.
#pragma once

#include <list>
#include <memory>
#include <set>
#include <string>

#include "gateway/s3/store/listing.h"

namespace mendfs::gateway::s3 {

class TrashedKeys {
 public:
  struct Found {
    std::set<std::string> keys;  // and the common prefixes that stand for some
    bool has_trash = false;      // a file that is deleted under the prefix is kept
    std::size_t cost = 0;        // in bytes
  };
  using Shared = std::shared_ptr<const Found>;

  /// Returns the keys from `query.after` on that the user of the tree may see. Fails with InvalidRequest if they are
  /// too many.
  Task<Result<Shared>> of(Tree& tree, bool is_admin, ListQuery query);
  /// Notes that a page has ended. Whoever soon asks with the query `next` goes on with the same keys.
  void pause(Tree& tree, bool is_admin, const ListQuery& next, Shared found);

 private:
  struct Pause {
    std::string place;
    Shared found;
    Time end;
  };
  std::list<Pause> pauses_;  // the oldest first
};

}  // namespace mendfs::gateway::s3
