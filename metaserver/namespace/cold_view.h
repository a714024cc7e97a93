// A view of the store that is read in order, while threads wait for the disk in place of the loop. A view shares its
// pages with the store, so loading a span of the store loads that span of the view. All entries come from the view:
// what the store has by now only decides how much is loaded at a time. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "env/kv.h"
#include "protocol/control/state_piece.h"

namespace mendfs::metaserver {

class ColdView {
 public:
  /// Requires: `view` is one of `kv`. This ends before `kv` does, and so do its calls.
  ColdView(Kv& kv, std::unique_ptr<KvView> view) : kv_(kv), view_(std::move(view)) {}

  using Visit = std::function<bool(std::string_view key, std::string_view value)>;
  /// As Kv::scan(). Requires: one call at a time, all with the same `end`. Going back reads on the loop.
  Task<Result<void>> scan(std::string begin, std::string end, Visit visit);
  /// Reads entries from `next_key` on, until they have `size` bytes. Then `next_key` is where the next piece begins, or
  /// empty behind the last one. It stays as it was if the call does not get that far.
  Task<Result<protocol::StatePiece>> read_piece(std::string& next_key, std::size_t size);

 private:
  Task<Result<void>> load_span(std::string begin, std::string end);

  Kv& kv_;
  std::unique_ptr<KvView> view_;
  std::string loaded_until_;
  bool is_all_loaded_ = false;
};

}  // namespace mendfs::metaserver
