// Reader: answers what others want to see of this server's copies. It waits for the local disk only. Loop thread only.
#pragma once

#include "dataserver/replication/base/licence.h"
#include "dataserver/replication/base/node.h"
#include "env/mutex.h"
#include "protocol/block/data.h"
#include "protocol/block/map_data.h"
#include "protocol/block/ring_data.h"
#include "protocol/block/serve.h"

namespace mendfs::replication {

class Reader {
 public:
  /// Both outlive it.
  Reader(Node& node, const Licence& licence) : node_(node), licence_(licence), fetching_(node.env.loop) {}

  protocol::ServedTask<protocol::ReadRequest> read(protocol::ReadRequest request, protocol::Role caller);
  protocol::ServedTask<protocol::AuditRequest> audit(protocol::AuditRequest request);
  protocol::ServedTask<protocol::MapRequest> map(protocol::MapRequest request);
  /// Large fetches take turns, unless writes wait for them.
  protocol::ServedTask<protocol::FetchRequest> fetch(protocol::FetchRequest request, bool do_writes_wait);
  protocol::ServedTask<protocol::ListRequest> list(protocol::ListRequest request);
  /// See protocol::ExtentsReply::sizes.
  Result<std::uint64_t> extent(const protocol::FileRef& file);
  /// See protocol::ExtentsReply::gaps. Unavailable: this server will know better in a moment.
  Result<std::uint64_t> first_gap(const protocol::FileRef& file, std::uint64_t from) const;

 private:
  /// Appends what was found of the part with this index.
  void add_part(const protocol::FileRef& file, std::uint32_t index, const protocol::ReadPart& part,
                std::vector<store::ReadPiece> pieces, protocol::Served<protocol::ReadRequest>* answer) const;

  protocol::ServedTask<protocol::FetchRequest> fetch_now(protocol::FetchRequest request);
  /// Appends what was fetched of a part, and the cuts of its file.
  Result<void> add_fetched(Range range, InodeNumber inode, store::Fetched fetched,
                           protocol::Served<protocol::FetchRequest>* answer) const;

  /// What this server may say to a client of what is absent, or present, in the range.
  Completeness completeness_for(protocol::Role caller, Range range) const;

  Node& node_;
  const Licence& licence_;
  Mutex fetching_;
};

}  // namespace mendfs::replication
