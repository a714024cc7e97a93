// The port of S3: finds out who asks and for what, and has it done with that user's rights. Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "env/job.h"
#include "env/threads.h"
#include "gateway/files/account.h"
#include "gateway/files/upload.h"
#include "gateway/http/server.h"

namespace mendfs::gateway::s3 {

/// How clients call the S3 port.
struct Names {
  std::vector<std::string> own;     // from --host-name: BUCKET.NAME is that bucket
  std::vector<std::string> others;  // further host names, with which the bucket is in the path
  std::string url;                  // from --s3-url; empty: each request's Host says it
};

class Service final : private HttpHandler {
 public:
  /// `tree` and `uploads` are the gateway's own, not a user's.
  Service(JobRunner& jobs, Tree& tree, Uploads& uploads, Accounts& accounts, Threads& threads, Logger& log,
          client::LoadMeter& load, Names names);
  ~Service() override;

  /// Begins to serve, and to remove uploads that have expired. The network outlives the service.
  Result<void> start(ByteNetwork& network, const Address& address);

 private:
  struct Parts;

  Task<void> serve(Exchange& exchange) override;
  Reply reply_to(const Refusal& refusal) const override;
  Task<Result<Reply>> answer(Exchange* exchange, std::string request_id);

  Tree& tree_;
  Uploads& uploads_;
  Accounts& accounts_;
  Threads& threads_;
  client::LoadMeter& load_;
  const Names names_;
  std::unique_ptr<Parts> parts_;
  HttpServer server_;  // last: its connections use all of the above
};

}  // namespace mendfs::gateway::s3
