#pragma once

#include <string>
#include <variant>
#include <vector>

#include "base/logger.h"
#include "gateway/service/gateway.h"

namespace mendfs::gateway {

struct Options {
  GatewayOptions gateway;
  LogLevel log_level = LogLevel::Info;
  std::string log_file;
  std::string key_file;
  std::string tls_certificate_file;  // empty: no TLS
  std::string tls_key_file;
  std::vector<std::string> trusted_proxies;
  bool is_for_everybody = false;  // --no-password: also for those who may not read the key
  bool is_for_owner = false;      // without a cluster key, only root and the gateway's user need no login
};

/// Or the exit code with which to end at once.
std::variant<Options, int> parse_options(int argc, const char* const* argv);

}  // namespace mendfs::gateway
