// What a gateway needs besides the simulated world: a client on a connection, and other cores.
#pragma once

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "env/byte_stream.h"
#include "env/threads.h"

namespace mendfs::sim {

/// Sends `bytes` in pieces, says no more after them, and appends what it hears to `heard`.
class ScriptedClient final : public ByteStream {
 public:
  ScriptedClient(Address server, std::string bytes, std::size_t piece_size, std::string& heard)
      : server_(std::move(server)), bytes_(std::move(bytes)), piece_size_(piece_size), heard_(heard) {}

  Task<Result<std::size_t>> read(Buffer room, Time) override {
    const std::size_t size = std::min({room.size(), piece_size_, bytes_.size() - sent_});
    std::memcpy(room.writable().data(), bytes_.data() + sent_, size);
    sent_ += size;
    co_return size;
  }
  Task<Result<void>> write(Buffer bytes, Duration) override {
    if (is_ended_) co_return Error{ErrorCode::Unavailable, "the connection broke"};
    heard_.append(text_of(bytes.view()));
    co_return Result<void>{};
  }
  void end() override { is_ended_ = true; }
  const Address& peer() const override { return server_; }
  const Address& own() const override { return server_; }
  bool is_guest() override { return false; }

 private:
  const Address server_;
  const std::string bytes_;
  const std::size_t piece_size_;
  std::string& heard_;
  std::size_t sent_ = 0;
  bool is_ended_ = false;
};

/// The job runs later, so whoever waits for it may be gone by then.
class SimThreads final : public Threads {
 public:
  explicit SimThreads(Loop& loop) : loop_(loop) {}
  void run(std::function<void()> job, std::function<void()> done) override {
    loop_.post(std::move(job));
    loop_.post(std::move(done));
  }

 private:
  Loop& loop_;
};

}  // namespace mendfs::sim
