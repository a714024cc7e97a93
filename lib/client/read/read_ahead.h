// Read-ahead: while a handle is read in order, the bytes that come next are fetched before they are asked for, in large
// pieces; while others read too, not before, but together with what is asked for. They are verified and their other
// copies checked like all that is read.
//
// What is fetched belongs to one handle, so an open sees what was there when it was opened. It counts for no longer
// than kReadAheadKeep, and no more as soon as anything about the file has changed on this mount. A server that is away
// never makes it wait: then there is none, and the read itself waits. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "client/read/reader.h"
#include "client/state/handle.h"
#include "client/state/open_file.h"
#include "env/future.h"
#include "env/places.h"
#include "env/task.h"

namespace mendfs::client {

class ReadAhead {
 public:
  ReadAhead(Loop& loop, Reader& reader)
      : loop_(loop),
        reader_(reader),
        held_(std::make_shared<std::uint64_t>(0)),
        reads_under_way_(std::make_shared<std::size_t>(0)),
        places_(loop, kPiecesAtOnce) {}

  /// As Reader::read(), through this handle. Requires: size > 0, all of it lies within the file.
  Task<Result<Buffer>> read(std::shared_ptr<Handle> handle, std::uint64_t offset, std::uint32_t size);

  /// Begins to fetch the whole of a small file that is being opened for reading, for a handle to come. Nothing: it is
  /// empty, or large. What it brings counts only if the open finds the file as it is known now.
  std::shared_ptr<AheadPiece> fetch_small(File file);

  /// Gives up what does not count any more. Whoever reads on does so by himself; whoever does not would keep it, and
  /// soon there would be no room for others.
  void forget_old(Handle& handle) const;

 private:
  /// Enough to keep servers and network busy. With many readers, what comes before it can be verified would leave the
  /// processor's caches while it waits.
  static constexpr std::size_t kPiecesAtOnce = 4;

  void fetch_what_comes_next(Handle& handle, std::uint64_t asked);
  Task<void> fetch_in_turn(File file, std::shared_ptr<AheadPiece> piece);
  Task<void> fetch(File file, std::shared_ptr<AheadPiece> piece);
  bool counts(const AheadPiece& piece, const OpenFile& file) const;

  Loop& loop_;
  Reader& reader_;
  std::shared_ptr<std::uint64_t> held_;  // bytes fetched ahead or being fetched; outlives the handles' pieces
  std::shared_ptr<std::size_t> reads_under_way_;
  Places places_;
  Scope scope_;
};

}  // namespace mendfs::client
