// What a metaserver asks and tells in a census (docs/decisions/0033-census.md). The rules of control.h apply.
#pragma once

#include <cstdint>
#include <vector>

#include "block/number_page.h"
#include "block/types.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

/// The reply covers the numbers from SurveyRequest::from up to `next`, or up to the end of their page.
struct SurveyReply {
  NumberPage deleted;              // known here as deleted, or as dead
  NumberPage leading;              // their records tell a restore the way to bytes that may still be there
  std::vector<DataPlace> unknown;  // blocks are here, and they are not known as deleted
  InodeNumber next = 0;            // the first of which there may be more to tell; SurveyRequest::until at most
  template <class V>
  void fields(V& v) {
    v("deleted", deleted);
    v("leading", leading);
    v("unknown", unknown);
    v("next", next);
  }
};

/// Asks what a dataserver has under those numbers of a page that no file has. It changes nothing. It fails with
/// Unavailable if the dataserver lacks some of the blocks that it should have.
struct SurveyRequest {
  static constexpr const char* kMethod = "node.survey";
  using Reply = SurveyReply;
  ClusterId cluster;
  Uuid start;
  std::uint64_t lists = 0;  // as FileRef::lists
  NumberPage in_use;        // the data numbers of files
  InodeNumber from = 0;     // in that page
  InodeNumber until = 0;    // may be beyond it
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("start", start);
    v("lists", lists);
    v("in_use", in_use);
    v("from", from);
    v("until", until);
  }
};

struct DeadReply {
  std::uint64_t news = 0;  // so many were not known as dead
  template <class V>
  void fields(V& v) {
    v("news", news);
  }
};

/// These numbers are dead, for ever: no inode has one, nor the bytes of any file. Answered when the news is durable.
struct DeadRequest {
  static constexpr const char* kMethod = "node.dead";
  using Reply = DeadReply;
  ClusterId cluster;
  Uuid start;
  NumberPage dead;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("start", start);
    v("dead", dead);
  }
};

}  // namespace mendfs::protocol
