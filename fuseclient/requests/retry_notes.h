// Records in the ledger which threads are repeating a system call after ESTALE.
//
// The kernel repeats a call only once. The repetition may reach a later worker, after a crash or an upgrade, and a
// second ESTALE from that worker would reach the program. Loop thread only.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <vector>

#include "base/error.h"
#include "client/base/ledger.h"

namespace mendfs::fuse {

class RetryNotes {
 public:
  /// The numbers are part of the ledger's keys.
  enum class Call : std::uint32_t { Open = 0, Rename = 1 };

  explicit RetryNotes(Call call) : call_(static_cast<std::uint64_t>(call)) {}

  /// Keeps the notes in `ledger` from now on. Returns the threads that earlier workers have noted there.
  Result<std::vector<pid_t>> attach(client::Ledger& ledger) {
    ledger_ = &ledger;
    MENDFS_TRY(const auto notes, ledger.read<Note>());
    std::vector<pid_t> threads;
    for (const auto& [key, note] : notes)
      if (key >> kThreadBits == call_) threads.push_back(static_cast<pid_t>(key & UINT32_MAX));
    return threads;
  }
  void add(pid_t thread) {
    if (ledger_ != nullptr) ledger_->put(key_of(thread), Note());
  }
  void remove(pid_t thread) {
    if (ledger_ != nullptr) ledger_->erase(Note::kKind, key_of(thread));
  }

 private:
  static constexpr int kThreadBits = 32;
  /// The key says everything.
  struct Note {
    static constexpr client::NoteKind kKind = client::NoteKind::Retry;
    template <class V>
    void fields(V&) {}
  };

  std::uint64_t key_of(pid_t thread) const { return call_ << kThreadBits | static_cast<std::uint32_t>(thread); }

  std::uint64_t call_;
  client::Ledger* ledger_ = nullptr;
};

}  // namespace mendfs::fuse
