#include "dataserver/replication/primary/promises.h"

#include "protocol/common/timing.h"

namespace mendfs::replication {

void Promises::withdraw(File* file) {
  if (!file->promised.is_zero()) unused_.push_back({file->synced, file->promised});
  file->promised = {};
}

void Promises::take_back(InodeNumber inode, const SessionId& writer) {
  const auto known = files_.find(inode);
  if (known == files_.end()) return;
  File& file = known->second;
  withdraw(&file);
  file.is_shared = file.writer != writer;
  file.writer = writer;
}

Version Promises::give(InodeNumber inode, const SessionId& writer, Time now) {
  const auto [known, is_new] = files_.try_emplace(inode, File{writer, false, {}, now});
  File& file = known->second;
  withdraw(&file);
  const bool is_alone = !file.is_shared && file.writer == writer;
  if (!is_new && is_alone && now - file.synced < timing::kPromiseUsed) file.promised = versions_.give();
  file.synced = now;
  synced_.emplace_back(now, inode);
  return file.promised;
}

bool Promises::use(InodeNumber inode, const SessionId& writer, Version version) {
  const auto known = files_.find(inode);
  if (known == files_.end() || version.is_zero()) return false;
  if (known->second.writer != writer || known->second.promised != version) return false;
  known->second.promised = {};
  return true;
}

Version Promises::give_first(const SessionId& writer, Time now) {
  const Version version = versions_.give();
  first_.emplace(version, First{writer, now});
  return version;
}

bool Promises::use_first(const SessionId& writer, Version version) {
  const auto promised = first_.find(version);
  if (promised == first_.end() || promised->second.writer != writer) return false;
  first_.erase(promised);
  return true;
}

std::vector<Version> Promises::take_unused(Time now) {
  while (!synced_.empty() && now - synced_.front().first >= timing::kPromiseKept) {
    const auto [synced, inode] = synced_.front();
    synced_.pop_front();
    const auto known = files_.find(inode);
    if (known == files_.end() || known->second.synced != synced) continue;
    withdraw(&known->second);
    files_.erase(known);
  }
  std::vector<Version> over;
  while (!first_.empty() && now - first_.begin()->second.since >= timing::kPromiseKept) {
    over.push_back(first_.begin()->first);
    first_.erase(first_.begin());
  }
  std::erase_if(unused_, [&](const Unused& unused) {
    const bool is_over = now - unused.since >= timing::kPromiseKept;
    if (is_over) over.push_back(unused.version);
    return is_over;
  });
  return over;
}

}  // namespace mendfs::replication
