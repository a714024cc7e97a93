// Many small operations, whose waits for the servers overlap. Loop thread only.
#pragma once

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "env/future.h"

namespace mendfs::gateway::s3 {

/// Works like all_of(), but runs only a limited number of tasks at a time.
template <class T>
Task<std::vector<T>> side_by_side(Loop& loop, std::vector<Task<T>> tasks) {
  constexpr std::size_t kAtOnce = 64;
  std::vector<T> results;
  results.reserve(tasks.size());
  while (results.size() < tasks.size()) {
    const auto first = std::make_move_iterator(tasks.begin() + results.size());
    std::vector<Task<T>> some(first, first + std::min(kAtOnce, tasks.size() - results.size()));
    std::vector<T> answers = co_await all_of(loop, std::move(some));
    std::move(answers.begin(), answers.end(), std::back_inserter(results));
  }
  co_return results;
}

}  // namespace mendfs::gateway::s3
