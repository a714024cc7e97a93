// One port of HTTP: what may be asked there, and by whom. Loop thread only.
#pragma once

#include "client/base/load_meter.h"
#include "gateway/http/server.h"
#include "gateway/site/access.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

class Site final : private HttpHandler {
 public:
  /// Requests are counted in `load`: those without an account for `own_uid`.
  Site(Loop& loop, Logger& log, Guard& guard, client::LoadMeter& load, std::uint32_t own_uid)
      : loop_(loop), guard_(guard), load_(load), own_uid_(own_uid), server_(loop, log, *this) {}

  /// To be filled before requests come.
  Routes& routes() { return routes_; }
  HttpServer& server() { return server_; }

 private:
  Task<void> serve(Exchange& exchange) override;
  Reply reply_to(const Refusal& refusal) const override;

  const Loop& loop_;
  Guard& guard_;
  client::LoadMeter& load_;
  std::uint32_t own_uid_;
  Routes routes_;
  HttpServer server_;
};

}  // namespace mendfs::gateway
