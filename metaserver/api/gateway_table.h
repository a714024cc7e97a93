// Tells the gateways of users and shares, and hears under which URLs they serve. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class GatewayTable {
 public:
  explicit GatewayTable(Leading& leading) : leading_(leading), begun_(leading.loop.now()), told_at_(begun_) {}

  void add_to(rpc::MethodTable& methods);

  /// Logs the command, and returns when no gateway uses an older table. A refusal is an error.
  Task<Result<Outcome>> change(Command::Body command);
  Result<protocol::ShareClock> clock();

  /// Under a new leader, waits until a gateway has called, or all have had the time.
  Task<void> until_gateways_are_known();
  /// Of a gateway that runs, at best of one that other machines reach. Empty: there is none.
  std::string url() const { return url_.at(leading_.loop.now()); }
  std::string s3_url() const { return s3_url_.at(leading_.loop.now()); }

 private:
  struct HeardUrl {
    std::string text;
    Time until{0};

    void hear(std::string url, Time now);
    std::string at(Time now) const { return now < until ? text : ""; }
  };

  Task<Result<rpc::Value>> tell(std::vector<rpc::Value> parameters);

  Leading& leading_;
  const Time begun_;
  Time told_at_;  // when a gateway last got the table, perhaps from the leader before this one
  HeardUrl url_;
  HeardUrl s3_url_;
};

}  // namespace mendfs::metaserver
