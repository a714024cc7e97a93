// setattr: truncate, chmod, chown and utimes. Loop thread only.
//
// Whatever is set on a file that has a write to report goes with that report: untarring ends each file with a chmod, a
// chown and new times. If it changes mode or owner, others must see it, so the report is made at once.
#pragma once

#include "client/base/types.h"
#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/state/read_times.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/background.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class AttributeSetter {
 public:
  AttributeSetter(Loop& loop, const Options& options, Background& background, MetaClient& meta, Inodes& inodes,
                  ReadTimes& read_times, Writer& writer, Reporter& reporter)
      : loop_(loop),
        options_(options),
        background_(background),
        meta_(meta),
        inodes_(inodes),
        read_times_(read_times),
        writer_(writer),
        reporter_(reporter) {}

  /// Works on any inode, open or not, and goes on if nobody waits any more. An open file is truncated only while
  /// `condition` holds.
  Task<Result<protocol::Attributes>> set_attributes(protocol::SetAttributesRequest request,
                                                    MetaClient::Condition condition);

 private:
  Task<Result<protocol::Attributes>> set(protocol::SetAttributesRequest request, MetaClient::Condition condition);
  Task<Result<protocol::Attributes>> set_on_open_file(File file, protocol::SetAttributesRequest request,
                                                      const MetaClient::Condition* condition);
  Task<Result<bool>> add_to_report(File file, const protocol::SetAttributesRequest* request);
  Task<void> until_delivered(File file, Duration patience);
  Task<Result<void>> set_by_itself(File file, protocol::SetAttributesRequest request,
                                   const MetaClient::Condition* condition);

  Loop& loop_;
  const Options& options_;
  Background& background_;
  MetaClient& meta_;
  Inodes& inodes_;
  ReadTimes& read_times_;
  Writer& writer_;
  Reporter& reporter_;
};

}  // namespace mendfs::client
