// Replica: what one dataserver does with the block protocol. It orders and forwards the writes of the ranges it is
// primary of, keeps copies of others, reads, repairs and syncs, over one BlockStore.
//
// Who this server is (slot, addresses, terms, fences, completeness) is in the store's superblock, which the service
// around it saves; the heartbeats' news is passed on by the calls below. Before adoption every hello is answered
// Unavailable. Replica keeps the connections to the other slots.
//
// Owned by the dataserver's main; env, store and the callbacks outlive it. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/damage_log.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/serve.h"
#include "protocol/control/control.h"
#include "protocol/control/merge.h"

namespace mendfs::replication {

/// For the status and the heartbeat's reply.
struct ReplicaStatus {
  std::uint64_t writes_blocked = 0;  // appended here, waiting for another holder for longer than a second
  Slot blocked_on = 0;               // the holder that the oldest of them waits for, or a handshake
  std::uint64_t blocked_ms = 0;      // how long it has
  std::uint64_t blocks_mended = 0;   // since the start
  bool takes_writes = false;         // handshake done, grant valid
};

class Replica final : public protocol::BlockService {
 public:
  /// `stop` is called once when the store has failed: the program must end.
  Replica(Env& env, store::BlockStore& store, std::function<void(Error)> stop);
  ~Replica() override;

  /// Call when the superblock says who this server is: at the start, or right after its adoption was saved. Connects to
  /// the other slots.
  void join_ring();
  /// Call when the superblock has newer lists of these ranges, and is saved, before a term of the same heartbeat is
  /// confirmed. What was being written there is answered Unavailable, or goes on under the new list.
  void follow_lists(const std::vector<Range>& changed);

  /// A term of this very start is confirmed: handshakes begin, then writes are taken. Idempotent.
  void confirm_term(std::uint64_t term);
  /// Writes are refused from then on, until the next call.
  void grant_writes_until(Time until);
  /// Takes no write of this session any more. Idempotent.
  void fence(const SessionId& session);

  /// Records cuts and deletions; they survive a power cut when this ends.
  Task<Result<void>> record_cuts(std::vector<protocol::CutRecord> records, bool frees_space = false);
  /// The end of the last byte that counts here, for each file.
  Result<std::vector<std::uint64_t>> extents(const std::vector<protocol::FileRef>& files);

  /// See protocol::ExtentsReply::gaps. Unavailable: ask again.
  Result<std::uint64_t> first_gap(const protocol::FileRef& file, std::uint64_t from);

  /// See protocol::SettleRingRequest. Answers the ranges of which this server is the primary.
  Task<Result<std::vector<Range>>> settle(Layout layout, std::uint64_t lists);
  Task<Result<protocol::MergePieceReply>> merge_piece(protocol::MergePieceRequest request);

  ReplicaStatus status() const;
  const DamageLog& events() const;
  DamageLog& events();
  /// What the rebuild works on: the connections, and what this server is complete for.
  Node& node();

  Result<protocol::HelloReply> on_hello(const protocol::HelloRequest& request) override;
  protocol::ServedTask<protocol::WriteRequest> serve(protocol::WriteRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::DirectWriteRequest> serve(protocol::DirectWriteRequest, Buffer,
                                                           protocol::Caller) override;
  protocol::ServedTask<protocol::ReadRequest> serve(protocol::ReadRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::AuditRequest> serve(protocol::AuditRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::MapRequest> serve(protocol::MapRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::RepairRequest> serve(protocol::RepairRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::SyncRequest> serve(protocol::SyncRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::ForwardRequest> serve(protocol::ForwardRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::FetchRequest> serve(protocol::FetchRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::ListRequest> serve(protocol::ListRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::HandshakeRequest> serve(protocol::HandshakeRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::AskWriteRequest> serve(protocol::AskWriteRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::WriteAnewRequest> serve(protocol::WriteAnewRequest, Buffer, protocol::Caller) override;
  protocol::ServedTask<protocol::OfferRequest> serve(protocol::OfferRequest, Buffer, protocol::Caller) override;
  Error on_error(const Error& error) override;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace mendfs::replication
