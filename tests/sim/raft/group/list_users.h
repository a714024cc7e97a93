// Clients of a simulated group, and what they saw: each appends numbers and reads the list, one operation after the
// other, and repeats a request until it is answered.
//
// With the list's final order, their history is linearisable exactly if each operation took effect after all those that
// had ended before it began.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/raft/group/sim_group.h"

namespace mendfs::sim {

class ListUsers {
 public:
  ListUsers(SimGroup& group, std::size_t count, Duration pause_max);

  /// No new operations.
  void stop() { is_stopped_ = true; }
  bool are_done() const;
  std::size_t done_count() const;
  /// The longest that an operation took which began after `begin`.
  Duration longest_since(Time begin) const;
  /// What is wrong with the history, if the list is this one in the end; empty: nothing.
  std::string check(const Places& list) const;

 private:
  struct Operation {
    Request request;
    Time begun = {};
    std::optional<Time> ended = {};
    std::uint64_t value = 0;
  };
  void begin(std::size_t user);
  void ask(std::size_t user, std::size_t operation);
  Time end_of_rest(Time when) const;

  SimGroup& group_;
  Duration pause_max_;
  bool have_rests_;
  bool is_stopped_ = false;
  std::vector<Operation> operations_;
  struct User {
    Host asked = 0;
    std::uint64_t attempt = 0;
    bool is_waiting = false;
  };
  std::vector<User> users_;
};

}  // namespace mendfs::sim
