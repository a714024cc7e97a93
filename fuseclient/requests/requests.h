// The requests of the kernel that are being worked on, from the moment they are unpacked to their answers.
//
// Each is a coroutine, so any number of them waits for servers at once. signal(7) says that disk I/O is not
// interrupted, so a request waits on when its process handles a signal. It is given up, here, for all operations alike,
// when the process is being killed or is gone. Loop thread only.
#pragma once

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>
#include <sys/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/logger.h"
#include "client/base/interrupt.h"
#include "client/filesystem.h"
#include "env/task.h"
#include "fuseclient/requests/cuts_under_way.h"
#include "fuseclient/requests/folder_names.h"
#include "fuseclient/requests/last_lookups.h"
#include "fuseclient/requests/second_opens.h"
#include "fuseclient/system/process.h"

namespace mendfs::fuse {

/// How to answer Exists: a create that need not be exclusive wants the kernel to look again (ESTALE).
enum class OnExists { Refuse, LookAgain };

class Requests {
 public:
  Requests(Loop& loop, Logger& log, client::Filesystem& filesystem);
  ~Requests();

  /// The one of the session that `request` came from.
  static Requests& of(fuse_req_t request);
  client::Filesystem& filesystem() { return filesystem_; }
  Loop& loop() { return loop_; }
  LastLookups& last_lookups() { return last_lookups_; }
  FolderNames& folder_names() { return folder_names_; }
  SecondOpens& second_opens() { return second_opens_; }
  CutsUnderWay& cuts() { return cuts_; }
  /// In which one a thread waits for its answer. It may not have gone to sleep yet.
  Task<SystemCall> call_of(pid_t thread);
  /// Who asks, for the trash.
  protocol::Actor actor_of(fuse_req_t request);

  /// Begins an operation at once: `begin(Filesystem&)` makes its Task<Result<T>>, `reply(request, T)` answers it.
  /// Errors are answered here. `request` is not the caller's any more.
  template <class Begin, class Reply>
  void start(fuse_req_t request, Begin begin, Reply reply, OnExists on_exists = OnExists::Refuse) {
    start_as(request, {.on_exists = on_exists}, std::move(begin), std::move(reply));
  }
  /// The same for a LOOKUP, which gets EINTR when nobody waits for it any more.
  template <class Begin, class Reply>
  void start_lookup(fuse_req_t request, Begin begin, Reply reply) {
    start_as(request, {.is_lookup = true}, std::move(begin), std::move(reply));
  }
  /// The same for what open(2) asks for in the end. `begin(Filesystem&, bool is_second)`: see second_opens.h.
  template <class Begin, class Reply>
  void start_open(fuse_req_t request, Begin begin, Reply reply, OnExists on_exists = OnExists::Refuse) {
    const pid_t thread = fuse_req_ctx(request)->pid;
    const bool is_second = second_opens_.take(thread);
    const Manner manner{.on_exists = on_exists,
                        .asked = is_second ? SecondOpens::Asked::SomethingElse : SecondOpens::Asked::FirstOpen};
    start_as(
        request, manner,
        [&](client::Filesystem& fs) { return give_handle(request, begin(fs, is_second), std::move(reply)); },
        [this, thread](fuse_req_t) { second_opens_.record_success(thread); });
  }
  /// The same for what may wait for other users, such as a lock: any signal ends the wait with EINTR.
  template <class Begin, class Reply>
  void start_interruptible(fuse_req_t request, Begin begin, Reply reply) {
    start_as(request, {.is_interruptible = true}, std::move(begin), std::move(reply));
  }
  /// For what neither waits nor fails.
  template <class Work>
  void do_now(Work work) {
    if (!closed_) work(filesystem_);
  }
  /// Ends the waits of start_interruptible(), as a signal would.
  void interrupt_all();
  /// The mount is ending: ends every wait, and answers EIO to what still comes.
  void close();

  /// Answers with the errno of `error`; what is more than a refusal of POSIX is also logged.
  void refuse(fuse_req_t request, const Error& error);

 private:
  struct Manner {
    OnExists on_exists = OnExists::Refuse;
    bool is_interruptible = false;
    bool is_lookup = false;
    SecondOpens::Asked asked = SecondOpens::Asked::SomethingElse;
  };
  struct Origin {
    std::uint64_t id = 0;
    pid_t thread = 0;  // 0: in a namespace of processes that this one does not see
    Manner manner;
    bool is_signaled = false;  // before it was even started
  };
  struct Waiting {
    std::shared_ptr<client::Interrupt> interrupt;
    pid_t thread = 0;
    bool is_interruptible = false;
    Time since{0};
    bool is_abandoned = false;  // nobody is left to take the answer
  };
  /// A line in the table of waiting requests, for as long as it lives.
  class Registration {
   public:
    Registration(Requests* requests, const Origin& origin);
    Registration(const Registration&) = delete;
    ~Registration() { requests_->waiting_.erase(id_); }
    Waiting& entry() { return requests_->waiting_.at(id_); }

   private:
    Requests* requests_;
    std::uint64_t id_;
  };

  template <class Begin, class Reply>
  void start_as(fuse_req_t request, Manner manner, Begin begin, Reply reply) {
    if (closed_) {
      refuse(request, {ErrorCode::Io, "the mount is ending"});
      return;
    }
    const Origin origin = origin_of(request, manner);
    scope_.spawn(run(this, request, origin, begin(filesystem_), std::move(reply)));
  }
  Origin origin_of(fuse_req_t request, Manner manner);
  Error translate(const Error& error, const Manner& manner, bool is_abandoned) const;
  static void on_signal(fuse_req_t request, void* id);
  void handle_signal(std::uint64_t id);
  void abandon_if_nobody_waits(Waiting* waiting);
  void look_after_old();

  /// The handle is in the ledger now, and stays open for good if the worker dies before it answers. So nothing else
  /// runs in between, as it would on the way back to run().
  template <class Reply>
  static Task<Result<void>> give_handle(fuse_req_t request, Task<Result<client::Opened>> opening, Reply reply) {
    MENDFS_CO_TRY(const client::Opened opened, co_await std::move(opening));
    reply(request, opened);
    co_return Result<void>();
  }

  template <class T, class Reply>
  static Task<void> run(Requests* self, fuse_req_t request, Origin origin, Task<Result<T>> operation, Reply reply) {
    Registration registration(self, origin);
    std::shared_ptr<client::Interrupt> interrupt = registration.entry().interrupt;
    Result<T> result = co_await client::Interrupt::run(std::move(interrupt), std::move(operation));
    if (!result.ok()) {
      const Error error = self->translate(result.error(), origin.manner, registration.entry().is_abandoned);
      self->second_opens_.record_refusal(origin.thread, origin.manner.asked, error.code);
      self->refuse(request, error);
    } else if constexpr (std::is_void_v<T>) {
      reply(request);
    } else {
      reply(request, std::move(*result));
    }
  }

  Loop& loop_;
  Logger& log_;
  client::Filesystem& filesystem_;
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, Waiting> waiting_;  // in the order of their ids, which is that of their age
  SecondOpens second_opens_;
  LastLookups last_lookups_;
  FolderNames folder_names_;
  CutsUnderWay cuts_{run_time_of};
  pid_t last_thread_ = 0;  // of which actor_of() has looked the process up
  pid_t last_process_ = 0;
  TimerId look_timer_ = 0;
  bool closed_ = false;
  Scope scope_;
};

/// The reply to what was done and has no result.
inline void reply_done(fuse_req_t request) { fuse_reply_err(request, 0); }

}  // namespace mendfs::fuse
