#include <algorithm>

#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

using protocol::FileLock;
using protocol::LockKind;
using protocol::LockOwner;
using protocol::LockResult;
using protocol::LockType;

protocol::LockRequest lock_of(InodeNumber inode, LockType type, protocol::ByteSpan bytes = {}) {
  protocol::LockRequest request;
  request.inode = inode;
  request.lock = {.owner = {{}, 7}, .type = type, .bytes = bytes};
  request.parent = kRootInode;
  request.name = "f";
  return request;
}

protocol::UnlockRequest unlock_of(InodeNumber inode, protocol::ByteSpan bytes = {}) {
  protocol::UnlockRequest request;
  request.inode = inode;
  request.owner.number = 7;
  request.bytes = bytes;
  return request;
}

struct LocksFixture : NamespaceFixture {
  LockResult result(protocol::LockRequest request, const SessionId& session = kSession) {
    const Outcome outcome = change(std::move(request), session);
    INFO(outcome.message);
    REQUIRE(outcome.code == ErrorCode::Ok);
    return *unpack<LockResult>(outcome.body);
  }
  std::size_t stored_of_locks() {
    const auto entries = all_keys();
    return static_cast<std::size_t>(std::count_if(entries.begin(), entries.end(), [](const auto& entry) {
      return entry.first.front() == keys::kLockedFileTag || entry.first.front() == keys::kLockMarkTag;
    }));
  }
  const InodeNumber inode = file(kRootInode, "f");
};

}  // namespace

TEST_CASE_METHOD(LocksFixture, "a lock keeps other sessions out until it is released, also after a restart",
                 "[locks]") {
  CHECK(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::Taken);
  reopen();
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::Taken);
  CHECK(names->locked_files(0, 10).value() == std::vector<InodeNumber>{inode});
  CHECK(names->path_of_locked(inode).value() == "/f");
  CHECK(names->sessions_with_locks().value() == std::vector<SessionId>{kSession});
  expect_ok(unlock_of(inode));
  CHECK(stored_of_locks() == 0);
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::Granted);
}

TEST_CASE_METHOD(LocksFixture, "a delegation stands for its mount's locks until they are handed over", "[locks]") {
  protocol::LockRequest delegation = lock_of(inode, LockType::Exclusive);
  delegation.lock.owner = {{}, 0, LockKind::Delegation};
  protocol::UnlockRequest hand_over;
  hand_over.inode = inode;
  hand_over.owner = delegation.lock.owner;
  hand_over.handed_over = {lock_of(inode, LockType::Exclusive, {0, 9}).lock};
  expect_ok(hand_over);
  CHECK(stored_of_locks() == 0);  // as under the session that follows a lapsed one
  REQUIRE(result(delegation) == LockResult::Granted);
  reopen();
  CHECK(result(delegation, kOtherSession) == LockResult::Taken);
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::NotYet);
  protocol::UnlockRequest wrong = hand_over;
  wrong.handed_over.push_back(delegation.lock);
  CHECK(change(wrong).code == ErrorCode::InvalidArgument);
  expect_ok(hand_over);
  CHECK(result(lock_of(inode, LockType::Shared, {9, 9}), kOtherSession) == LockResult::Taken);
  CHECK(result(lock_of(inode, LockType::Shared, {10, 10}), kOtherSession) == LockResult::Granted);
  CHECK(result(delegation) == LockResult::Taken);
}

TEST_CASE_METHOD(LocksFixture, "a lock that is asked for twice is taken once", "[locks]") {
  protocol::LockRequest request = lock_of(inode, LockType::Exclusive);
  request.call = {kSession, 100, 100};
  CHECK(unpack<LockResult>(apply(request).body).value() == LockResult::Granted);
  protocol::UnlockRequest release = unlock_of(inode);
  release.call = {kSession, 101, 100};
  CHECK(apply(release).code == ErrorCode::Ok);
  CHECK(apply(request).repeated);
  CHECK(stored_of_locks() == 0);
}

TEST_CASE_METHOD(LocksFixture, "in a new epoch all sessions claim their locks before anybody gets one", "[locks]") {
  const SessionId dead{3, 3};
  apply(OpenSession{dead, "dead"});
  REQUIRE(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  ++epoch;
  apply(BeginEpoch{{1, 1}, 0});
  apply(OpenSession{{4, 4}, "new"});
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::NotYet);
  expect_ok(protocol::ClaimLocksRequest{});  // a power cut has taken back that it released the lock
  expect_ok(protocol::ClaimLocksRequest{}, kOtherSession);
  apply(LapseSession{dead});
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::NotYet);
  apply(EndLocks{dead});
  CHECK(result(lock_of(inode, LockType::Shared), kOtherSession) == LockResult::Granted);
}

TEST_CASE_METHOD(LocksFixture, "locks end with a closed session, and with a lapsed one when that is said", "[locks]") {
  REQUIRE(result(lock_of(inode, LockType::Exclusive, {0, 9})) == LockResult::Granted);
  REQUIRE(result(lock_of(inode, LockType::Exclusive, {10, 19}), kOtherSession) == LockResult::Granted);
  apply(CloseSession{kOtherSession});
  CHECK(names->locks(inode)->size() == 1);
  apply(LapseSession{kSession});
  CHECK(names->locks(inode)->size() == 1);
  CHECK(names->sessions_with_locks().value() == std::vector<SessionId>{kSession});
  apply(EndLocks{kSession});
  CHECK(stored_of_locks() == 0);
}

TEST_CASE_METHOD(LocksFixture, "a dead writer's lock waits for the size of what it wrote", "[locks]") {
  expect_ok(open_for_write(inode));
  REQUIRE(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  CHECK_FALSE(names->has_unsure_locked_file(kSession).value());
  apply(LapseSession{kSession});
  CHECK(names->has_unsure_locked_file(kSession).value());
  apply(RecoverSize{inode, 0, 1, 100});
  CHECK_FALSE(names->has_unsure_locked_file(kSession).value());
}

TEST_CASE_METHOD(LocksFixture, "what a session claims takes the place of all that it had", "[locks]") {
  const InodeNumber other = file(kRootInode, "g");
  REQUIRE(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  REQUIRE(result(lock_of(inode, LockType::Exclusive, {5, 5}), kOtherSession) == LockResult::Taken);
  protocol::ClaimLocksRequest claim;
  const FileLock lock{
      .owner = {{}, 8, LockKind::Flock}, .type = LockType::Exclusive, .bytes = {}, .pid = 9, .since = 10};
  claim.files = {{other, {lock}}, {12345, {lock}}};  // the second is gone
  expect_ok(claim);
  expect_ok(claim, kOtherSession);  // has not heard that it lost it
  CHECK(names->locks(inode)->empty());
  CHECK(names->locks(other)->size() == 2);
  expect_ok(protocol::ClaimLocksRequest{}, kOtherSession);
  REQUIRE(names->locks(other)->size() == 1);
  CHECK(names->locks(other)->front().owner == LockOwner{kSession, 8, LockKind::Flock});
  CHECK(names->locks(other)->front().since == 10);
}

TEST_CASE_METHOD(LocksFixture, "others learn of bytes that were written under a lock when it is released", "[locks]") {
  REQUIRE(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  const std::uint64_t before = attributes(inode).change;
  CHECK(change(unlock_of(inode, {0, 0})).touched.inodes.empty());
  protocol::UnlockRequest release = unlock_of(inode);
  release.has_written = true;
  CHECK(change(release).touched.inodes.size() == 1);
  CHECK(attributes(inode).change > before);
}

TEST_CASE_METHOD(WithNoTrash<LocksFixture>, "a deleted file leaves no locks, and bad requests none either", "[locks]") {
  REQUIRE(result(lock_of(inode, LockType::Exclusive)) == LockResult::Granted);
  expect_ok(remove_request(kRootInode, "f", false));
  CHECK(names->path_of_locked(inode).value().empty());
  apply(DeleteInode{inode});
  CHECK(stored_of_locks() == 0);
  CHECK(code(lock_of(inode, LockType::Exclusive)) == ErrorCode::StaleHandle);
  CHECK(code(unlock_of(inode)) == ErrorCode::Ok);
  const InodeNumber other = file(kRootInode, "g");
  CHECK(code(lock_of(other, LockType::None)) == ErrorCode::InvalidArgument);
  CHECK(code(lock_of(other, LockType::Shared, {2, 1})) == ErrorCode::InvalidArgument);
  CHECK(code(lock_of(other, LockType::Shared, {0, UINT64_MAX})) == ErrorCode::InvalidArgument);
  CHECK(stored_of_locks() == 0);
}

TEST_CASE_METHOD(LocksFixture, "a file has a limited number of locks", "[locks]") {
  commit_each = false;
  protocol::ClaimLocksRequest claim;
  claim.files = {{inode, {}}};
  for (std::uint64_t i = 0; i < protocol::kLocksPerFileMax; ++i)
    claim.files[0].locks.push_back({.owner = {{}, 7}, .type = LockType::Shared, .bytes = {2 * i, 2 * i}});
  expect_ok(claim);
  REQUIRE(names->locks(inode)->size() == protocol::kLocksPerFileMax);
  CHECK(result(lock_of(inode, LockType::Shared, {1'000'000, 1'000'000})) == LockResult::TooMany);
  CHECK(names->locks(inode)->size() == protocol::kLocksPerFileMax);
  CHECK(result(lock_of(inode, LockType::Shared, {1, 1})) == LockResult::Granted);
  CHECK(names->locks(inode)->size() == protocol::kLocksPerFileMax - 1);
}

}  // namespace mendfs::metaserver
