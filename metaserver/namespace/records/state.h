// The store under the namespace with two layers of changes over it: those of the command being applied, which accept()
// keeps and discard() drops, and those of all commands since the last commit. Reads see the newest. Commits may be far
// apart: of a record that is changed again and again the store then sees the last value only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/error.h"
#include "block/types.h"
#include "env/kv.h"
#include "metaserver/namespace/records/cold_reads.h"
#include "protocol/common/fields.h"

namespace mendfs::metaserver {

class State {
 public:
  explicit State(Kv& kv) : kv_(kv) {}

  /// `listener` hears of each error of the store and of all damage, before the caller does. It may be null.
  using FailureListener = std::function<void(const Error&)>;
  void on_failure(FailureListener listener) { on_failure_ = std::move(listener); }
  /// Makes the error for records that cannot be read or do not fit together, and tells the listener.
  Error damaged(std::string sentence) const { return failed({ErrorCode::Corruption, std::move(sentence)}); }

  Result<std::optional<std::string>> get(const std::string& key);
  /// A record by its key; Corruption when the bytes are none.
  template <class T>
  Result<std::optional<T>> get_record(const std::string& key) {
    return record_in<T>(get(key));
  }
  /// The same as it was before the command that is being applied.
  template <class T>
  Result<std::optional<T>> get_record_before(const std::string& key) {
    return record_in<T>(get_before(key));
  }
  void put(std::string key, std::string value) { command_.insert_or_assign(std::move(key), std::move(value)); }
  template <class T>
  void put_record(std::string key, const T& record) {
    put(std::move(key), pack(record));
  }
  void remove(std::string key) { command_.insert_or_assign(std::move(key), std::nullopt); }

  using ScanVisit = std::function<bool(std::string_view key, std::string_view value)>;
  /// Entries begin <= key < end in order, until `visit` returns false. `visit` does not call back into the state.
  Result<void> scan(const std::string& begin, const std::string& end, const ScanVisit& visit);

  /// Returns what `read` returns, while threads wait for the disk in place of the loop. It is called again until all
  /// that it needs is in memory, so it must change nothing. Nothing is applied between its last call and the answer.
  template <class Read>
  Task<std::invoke_result_t<Read>> without_blocking(Read read) {
    ColdReads cold(kv_);
    for (;;) {
      auto result = from_memory(cold, read);
      if (!cold.has_missed()) co_return result;
      co_await cold.load();
    }
  }
  /// One such try. Its result counts only if `cold` has missed nothing.
  template <class Read>
  auto from_memory(ColdReads& cold, Read& read) {
    cold_ = &cold;
    auto result = read();
    cold_ = nullptr;
    return result;
  }
  /// The present try will not count.
  bool has_missed() const { return cold_ != nullptr && cold_->has_missed(); }

  /// What the command has changed so far: by key, nothing for what it removed.
  using Changes = std::map<std::string, std::optional<std::string>, std::less<>>;
  const Changes& command_changes() const { return command_; }

  /// Takes them away for a moment: the state is as before the command.
  Changes lift_changes() { return std::exchange(command_, {}); }
  /// They are back, but for the keys that were changed meanwhile.
  void lay_under(Changes changes) { command_.merge(changes); }

  /// Those that have a write mark, as before the command. Marks leave traces in the store that are slow to pass over.
  /// So only the first call looks there.
  Result<std::set<InodeNumber>> marked_files();

  /// The command's changes stay.
  void accept();
  /// The command's changes never were.
  void discard() { command_.clear(); }
  /// Hands the changes of all accepted commands to the store as one batch. Requires: none of an unaccepted one.
  Result<void> commit();
  /// So much has been accepted since the last commit that memory and reads of ranges would suffer from more.
  bool is_commit_due() const;
  /// Of what was committed.
  std::unique_ptr<KvView> view() { return kv_.view(); }

 private:
  Error failed(Error error) const;
  template <class T>
  Result<T> of_store(Result<T> result) const;
  Result<std::optional<std::string>> get_before(const std::string& key);
  template <class T>
  Result<std::optional<T>> record_in(const Result<std::optional<std::string>>& found) const {
    if (!found.ok()) return found.error();
    if (!*found) return std::optional<T>();
    Result<T> record = unpack<T>(**found);
    if (record.code() == ErrorCode::Refused) return damaged(record.error().message);
    if (!record.ok()) return damaged("the metadata store holds a record that cannot be read");
    return std::optional<T>(std::move(*record));
  }

  Kv& kv_;
  ColdReads* cold_ = nullptr;  // while from_memory() reads
  FailureListener on_failure_;
  Changes command_;
  Changes group_;
  std::size_t group_bytes_ = 0;                 // of what was accepted, replaced or not
  Changes kept_;                                // what the store holds, of the few records that every command looks at
  std::optional<std::set<std::string>> marks_;  // their keys, once they were asked for
};

}  // namespace mendfs::metaserver
