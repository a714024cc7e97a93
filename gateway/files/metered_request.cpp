#include "gateway/files/metered_request.h"

namespace mendfs::gateway {

MeteredRequest::MeteredRequest(const Loop& loop, client::LoadMeter& meter, Exchange& exchange,
                               const protocol::LoadUser& user)
    : loop_(loop), meter_(meter), exchange_(exchange), call_(meter.begin(user)), asked_(loop.now()) {
  exchange_.watch(this);
}

MeteredRequest::~MeteredRequest() {
  exchange_.watch(nullptr);
  meter_.end(call_, waited_.value_or(loop_.now() - asked_));
}

void MeteredRequest::on_received(std::size_t size) {
  const std::string& method = exchange_.request().method;
  meter_.advance(call_, 0, method == "PUT" || method == "POST" ? size : 0);
  asked_ = loop_.now();
}

void MeteredRequest::on_sent(std::size_t size) {
  meter_.advance(call_, exchange_.request().method == "GET" ? size : 0, 0);
  if (!waited_) waited_ = loop_.now() - asked_;
}

}  // namespace mendfs::gateway
