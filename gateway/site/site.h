// One port of HTTP: what may be asked there, and by whom. Loop thread only.
#pragma once

#include "gateway/http/server.h"
#include "gateway/site/access.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

class Site final : private HttpHandler {
 public:
  Site(Loop& loop, Logger& log, Guard& guard) : guard_(guard), server_(loop, log, *this) {}

  /// To be filled before requests come.
  Routes& routes() { return routes_; }
  HttpServer& server() { return server_; }

 private:
  Task<void> serve(Exchange& exchange) override;
  Reply reply_to(const Refusal& refusal) const override;

  Guard& guard_;
  Routes routes_;
  HttpServer server_;
};

}  // namespace mendfs::gateway
