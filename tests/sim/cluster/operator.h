// Whoever looks after the dataservers: adds some, empties some, replaces those that are lost, and has all files
// kept otherwise. One job at a time, each repeated until the metaserver has answered it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "env/env.h"
#include "env/task.h"
#include "protocol/meta/metaservers.h"
#include "rpc/value.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

class Operator {
 public:
  explicit Operator(Cluster& cluster);
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  bool is_busy() const { return is_busy_; }
  void add(std::vector<Cluster::Seat> seats = {{}});
  /// It leaves when others have all that it has, or is not let go; then it goes on.
  void drain(Slot slot) { drain(std::vector<Slot>{slot}); }
  void drain(std::vector<Slot> slots);
  /// And then `mend server drain --stop`, which may come too late.
  void drain_for(std::vector<Slot> slots, Duration length, std::function<void()> if_stopped) {
    begin(drain_and_keep(std::move(slots), length, std::move(if_stopped)));
  }
  /// As `mend server move`, after a while.
  void tell_address(Slot slot, Duration after) { begin(move_one(slot, after)); }
  /// Whatever else is going on. Nobody waits for the answer.
  using Answered = std::function<void(const Result<rpc::Value>&)>;
  void ask_once(std::string method, rpc::Value parameter, Answered answered = {}) {
    scope_.spawn(call_once(std::move(method), std::move(parameter), std::move(answered)));
  }
  /// Requires: it is gone for good.
  void replace(Slot slot);
  /// The same for all dataservers of a host: a new host takes its place, unless `tries_drain` and the others can.
  void give_up_host(std::vector<Slot> slots, bool tries_drain);
  /// Asks for one, whatever else is going on. Nobody waits for it.
  void scrub(Slot slot) { scope_.spawn(ask_for_scrub(slot)); }
  /// All files have so many copies from now on, and blocks of this size. Those that are there already follow.
  void set_redundancy(std::uint32_t copies, std::uint32_t block_size) { set({copies, block_size}); }
  /// Waits until they have.
  void await_followers() { begin(until_followed()); }
  /// How they are kept then, as far as the metaserver has said so; nothing before await_followers() was done.
  struct Kept {
    std::uint64_t copies = 0;
    std::uint64_t block_size = 0;
    std::uint64_t stripe_size = 0;
    std::optional<bool> audit = {};
  };
  /// What is left out stays as it is.
  void set(Kept wanted);
  const std::optional<Kept>& kept() const { return kept_; }
  /// `mend server replace` has said that the others lack the space for what a lost dataserver had.
  bool is_told_to_make_room() const { return !refused_for_space_.empty(); }
  /// Asks again and again to drain those, until somebody has made the room. Does nothing while it is busy.
  void drain_refused() {
    if (!is_busy() && is_told_to_make_room()) begin(drain_when_there_is_room());
  }
  /// With the same values. Requires: kept().
  void set_again() { set(*kept_); }
  /// Dataservers that have left with the metaserver's consent are switched off, once they have handed over what they
  /// had. False: some dataserver that runs has still a range that it has left.
  bool switch_off_left();

 private:
  void begin(Task<void> job);
  Task<void> run(Task<void> job);
  Task<void> add_all(std::vector<Cluster::Seat> seats);
  Task<void> drain_all(std::vector<Slot> slots);
  Task<void> drain_and_keep(std::vector<Slot> slots, Duration length, std::function<void()> if_stopped);
  Task<void> move_one(Slot slot, Duration after);
  Task<void> call_once(std::string method, rpc::Value parameter, Answered answered);
  Task<bool> ask_to_drain(Slot slot);
  Task<void> replace_one(Slot slot, std::size_t host);
  Task<void> give_up_all(std::vector<Slot> slots, bool tries_drain);
  Task<void> set_one(Kept wanted);
  Task<void> drain_when_there_is_room();
  Task<void> until_followed();
  Task<void> ask_for_scrub(Slot slot);
  Task<Result<rpc::Value>> ask(std::string method, std::vector<rpc::Value> parameters);

  Cluster& cluster_;
  Env& env_;
  protocol::Metaservers metaservers_;
  bool is_busy_ = false;
  std::optional<Kept> kept_;
  std::vector<Slot> refused_for_space_;
  Scope scope_;
};

}  // namespace mendfs::sim
