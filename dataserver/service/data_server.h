// A dataserver: one port with XML-RPC for its control, /health, and the block protocol, over one store. It belongs to
// nobody until a metaserver calls it (adoption.h decides); what it does with blocks is in dataserver/replication and
// dataserver/rebuild.
//
//   DataServer server(env, options);
//   if (Result<void> started = co_await server.start(); !started.ok()) ...
//   Error why = co_await server.failed();     // or a signal: co_await server.stop()
// The methods node.stop and node.start take it out of the ring and in again, for trying what happens then: it is as if
// the process was killed, but for the port.
//
// Destroying it is a kill: nothing is written any more. Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/location.h"
#include "dataserver/service/scrub_options.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/task.h"

namespace mendfs::replication {
class Replica;
}

namespace mendfs::dataserver {

struct DataServerOptions {
  Slot index = 0;                    // which of `addresses` is this one
  std::vector<Address> addresses;    // of all dataservers that the filesystem begins with, two at least
  bool joins = false;                // a filesystem that there is, as whatever number it is given: only its own address
  std::optional<Address> listen;     // instead of at its own of `addresses`
  std::vector<Address> metaservers;  // to call first, any of the group; none: waits to be called
  std::string directory = ".";       // for sentences
  Location location;
  std::string full_directory;     // absolute, without links
  bool allows_unmounted = false;  // missing_disk.h
  std::string unit;               // of systemd, that it runs as; empty: none
  store::StoreOptions store;
  ScrubOptions scrub;
  bool has_lab = true;  // whether fault injection is allowed
};

class DataServer {
 public:
  /// The parts of `env` outlive it.
  DataServer(Env& env, DataServerOptions options);
  ~DataServer();
  DataServer(const DataServer&) = delete;
  DataServer& operator=(const DataServer&) = delete;

  /// Listens (Busy: the port is taken), recovers the store, and begins to serve. /health answers 503 meanwhile.
  /// A directory of an earlier release is opened later, as old_directory.h describes. Refused: the directory belongs
  /// to another slot.
  Task<Result<void>> start();
  Address address() const;
  /// Waits until it cannot go on (the disk failed, the store is damaged): why.
  Task<Error> failed();
  /// Takes no more calls, syncs the store, and leaves little for the next start to replay.
  Task<void> stop();

  /// What it works with; null until the store is open.
  store::BlockStore* store();
  const replication::Replica* replica() const;

 private:
  class Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace mendfs::dataserver
