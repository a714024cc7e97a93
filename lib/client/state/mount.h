// What the parts of one mount share: the world outside, the options, and what is known of names and attributes. Loop
// thread only.
#pragma once

#include <string>
#include <utility>

#include "base/error.h"
#include "base/logger.h"
#include "client/base/types.h"
#include "client/base/wait_log.h"
#include "client/cache/forgetting.h"
#include "client/cache/kept_pages.h"
#include "client/cache/meta_cache.h"
#include "client/session/meta_client.h"
#include "client/state/first_versions.h"
#include "client/state/inodes.h"
#include "client/state/read_times.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/random.h"
#include "env/task.h"

namespace mendfs::client {

/// For an fsync of names or attributes, once.
inline Error lost_in_a_power_cut() {
  return {ErrorCode::Io, "changes were lost when the metaserver's machine lost power"};
}

struct Mount {
  Mount(Loop& its_loop, Network& its_network, Random& its_random, Logger& its_log, Options its_options, Hooks its_hooks)
      : loop(its_loop),
        network(its_network),
        random(its_random),
        log(its_log),
        options(std::move(its_options)),
        hooks(std::move(its_hooks)),
        waits(loop, log, [this](InodeNumber inode) { return inodes.name_of(inode); }),
        forgetting(loop),
        cache(cache_hooks()),
        meta(loop, network, random, log, waits, options.metaservers, options.timeout),
        inodes(loop, meta, cache),
        read_times(loop, meta, inodes, !options.noatime && !options.read_only) {}

  Result<void> check_writable() const {
    if (options.read_only) return Error{ErrorCode::ReadOnly, "mounted read-only"};
    return {};
  }

  /// Runs to its end even if whoever waits for it goes away.
  template <class T>
  Task<Result<T>> run_detached(Task<Result<T>> work) {
    auto [promise, future] = make_promise<Result<T>>(loop);
    background.spawn(finish(std::move(work), promise));
    co_return co_await future;
  }

  Loop& loop;
  Network& network;
  Random& random;
  Logger& log;
  const Options options;
  const Hooks hooks;
  WaitLog waits;
  Forgetting forgetting;
  MetaCache cache;
  KeptPages kept_pages;
  FirstVersions first_versions;
  MetaClient meta;
  Inodes inodes;
  ReadTimes read_times;
  /// Work that nobody waits for. It ends before the parts do that it uses.
  Scope background;

 private:
  MetaCache::Hooks cache_hooks() {
    using Span = MetaCache::Span;
    return {.now = [this] { return loop.now(); },
            .forget_attributes =
                [this](InodeNumber inode, Span given) {
                  hooks.forget_attributes(inode, forgetting.begin(inode, given.until));
                },
            .forget_name =
                [this](InodeNumber parent, const std::string& name, Span given) {
                  hooks.forget_name(parent, name, given.from, forgetting.begin(parent, given.until));
                },
            .outlast_name = [this](InodeNumber parent, Span given) { (void)forgetting.begin(parent, given.until); }};
  }
  template <class T>
  static Task<void> finish(Task<Result<T>> work, Promise<Result<T>> done) {
    done.set(co_await std::move(work));
  }
};

}  // namespace mendfs::client
