// A namespace with short ways to its sums, quotas and trash.
#pragma once

#include <set>

#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {

using protocol::Amount;

class FolderFixture : public NamespaceFixture {
 public:
  static constexpr std::int64_t kHour = 3600 * kSecond;

  void count_all() { REQUIRE(apply(CountNames{UINT32_MAX}).code == ErrorCode::Ok); }
  ErrorCode set(InodeNumber folder, protocol::FolderSettings settings) {
    return apply(SetFolder{folder, settings}).code;
  }
  InodeNumber file_of(InodeNumber parent, const std::string& name, std::uint64_t size) {
    const InodeNumber inode = file(parent, name);
    expect_ok(settle_size(inode, 0, size));
    return inode;
  }
  void remove(InodeNumber parent, const std::string& name) {
    expect_ok(remove_request(parent, name, S_ISDIR(attributes(inode_of(parent, name)).mode)));
  }

  Amount sums(InodeNumber directory) {
    const Sums kept = names->folder(directory)->sums;
    return {kept.bytes(), kept.files, kept.directories};
  }
  std::vector<TrashRecord> trash() { return *names->trash_after(0, SIZE_MAX); }
  void expire(WallTime at) {
    const std::vector<std::uint64_t> due = *names->trash_due(at, SIZE_MAX);
    REQUIRE(apply(DropTrash{due}).code == ErrorCode::Ok);
  }
  RestoreReply::Item restore(std::uint64_t id, InodeNumber into) {
    const Outcome outcome = apply(RestoreTrash{{{id, into}}});
    REQUIRE(outcome.code == ErrorCode::Ok);
    return unpack<RestoreReply>(outcome.body)->items.at(0);
  }
  bool is_orphan(InodeNumber inode) { return std::ranges::count(*names->orphans(0, SIZE_MAX), inode) > 0; }
  void delete_orphans() {
    const std::vector<InodeNumber> orphans = *names->orphans(0, SIZE_MAX);
    for (const InodeNumber inode : orphans) REQUIRE(apply(DeleteInode{inode}).code == ErrorCode::Ok);
    const std::vector<PendingCuts> deletions = *names->deletions(0, SIZE_MAX);
    for (const PendingCuts& deleted : deletions) REQUIRE(apply(ForgetInode{deleted.inode}).code == ErrorCode::Ok);
  }
};

}  // namespace mendfs::metaserver
