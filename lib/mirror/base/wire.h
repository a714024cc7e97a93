// Records to and from the other end of a pipe. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "env/loop.h"
#include "env/task.h"
#include "mirror/base/stream.h"

namespace mendfs::mirror {

/// One read and one write at a time.
class Pipe {
 public:
  virtual ~Pipe() = default;
  /// Returns no bytes at the end.
  virtual Task<Result<std::string>> read() = 0;
  virtual Task<Result<void>> write(std::string bytes) = 0;
};

class Wire {
 public:
  Wire(Loop& loop, Pipe& pipe) : loop_(loop), pipe_(pipe) {}

  /// Returns no Total and no Failure: the latter is an error, with the other end's message.
  Task<Result<Record>> next();
  /// The same if only one kind may come.
  template <class Kind>
  Task<Result<Kind>> expect() {
    MENDFS_CO_TRY(Record record, co_await next());
    if (Kind* const one = std::get_if<Kind>(&record)) co_return std::move(*one);
    co_return out_of_turn();
  }
  /// Fails unless the stream ends here, with its last frame.
  Task<Result<void>> expect_end();
  static Error out_of_turn();

  /// It may wait for others.
  Task<Result<void>> put(Record record);
  Task<Result<void>> put_now(Record record);
  /// Writes the last frame.
  Task<Result<void>> end();
  /// Tells the other end why this one gives up. Returns that error. If it is that the other end has gone, and that one
  /// has said why, it returns that.
  Task<Error> fail(Error error);

  void limit(std::uint64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  /// In both directions.
  std::uint64_t byte_count() const { return byte_count_; }
  /// Whether the other end has begun with something other than a stream.
  bool has_foreign_beginning() const { return has_foreign_beginning_; }
  /// Is called with each record, in both directions.
  std::function<void(const Record&)> watch = [](const Record&) {};

 private:
  Task<Result<void>> write(std::string bytes);
  /// Returns false at the end.
  Task<Result<bool>> read_more();

  Loop& loop_;
  Pipe& pipe_;
  StreamWriter writer_;
  StreamReader reader_;
  std::deque<Record> arrived_;
  std::uint64_t byte_count_ = 0;
  std::uint64_t bytes_per_second_ = 0;
  Time written_at_{};
  Time may_write_at_{};
  bool is_broken_ = false;  // a write has failed
  bool has_read_ = false;
  bool has_foreign_beginning_ = false;
};

}  // namespace mendfs::mirror
