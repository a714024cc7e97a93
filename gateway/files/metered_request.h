// Counts one request for `mend top`, while this lives. The answer to a GET counts as read and the body of a PUT or POST
// as written, each as it passes. The waiting time runs from the end of the request to the beginning of the answer.
#pragma once

#include <optional>

#include "client/base/load_meter.h"
#include "env/loop.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

class MeteredRequest final : private Exchange::Watcher {
 public:
  /// The arguments outlive this object.
  MeteredRequest(const Loop& loop, client::LoadMeter& meter, Exchange& exchange, const protocol::LoadUser& user);
  MeteredRequest(const MeteredRequest&) = delete;
  MeteredRequest& operator=(const MeteredRequest&) = delete;
  ~MeteredRequest() override;

 private:
  void on_received(std::size_t size) override;
  void on_sent(std::size_t size) override;

  const Loop& loop_;
  client::LoadMeter& meter_;
  Exchange& exchange_;
  client::LoadMeter::Call call_;
  Time asked_;
  std::optional<Duration> waited_;
};

}  // namespace mendfs::gateway
