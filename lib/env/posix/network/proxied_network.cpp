#include "env/posix/network/proxied_network.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "base/text.h"

namespace mendfs {
namespace {

/// Addresses of IPv4 are mapped into IPv6, as a socket that takes both shows them.
struct IpRange {
  std::array<unsigned char, 16> bytes{};
  unsigned bit_count = 128;

  bool contains(const IpRange& address) const {
    for (unsigned bit = 0; bit < bit_count; ++bit)
      if (((bytes[bit / 8] ^ address.bytes[bit / 8]) & (0x80U >> bit % 8)) != 0) return false;
    return true;
  }
};

std::optional<IpRange> parse_ip_range(const std::string& text) {
  const std::size_t slash = text.find('/');
  const bool is_v4 = !text.contains(':');
  const std::string address = (is_v4 ? "::ffff:" : "") + text.substr(0, slash);
  IpRange range;
  if (is_v4 && !address.contains('.')) return std::nullopt;
  if (::inet_pton(AF_INET6, address.c_str(), range.bytes.data()) != 1) return std::nullopt;
  if (slash == std::string::npos) return range;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data() + slash + 1, end, range.bit_count);
  if (error != std::errc() || rest != end || range.bit_count > (is_v4 ? 32U : 128U)) return std::nullopt;
  if (is_v4) range.bit_count += 96;
  return range;
}

class ProxyStream final : public ByteStream {
 public:
  explicit ProxyStream(std::unique_ptr<ByteStream> plain) : plain_(std::move(plain)) {}

  Task<Result<std::size_t>> read(Buffer room, Time deadline) override {
    return plain_->read(std::move(room), deadline);
  }
  Task<Result<void>> write(Buffer bytes, Duration patience) override {
    return plain_->write(std::move(bytes), patience);
  }
  void end() override { plain_->end(); }
  const Address& peer() const override { return plain_->peer(); }
  const Address& own() const override { return plain_->own(); }
  bool is_guest() override { return plain_->is_guest(); }
  bool is_encrypted() const override { return true; }

 private:
  const std::unique_ptr<ByteStream> plain_;
};

class ProxiedListener final : public Listener, public ByteHandler {
 public:
  ProxiedListener(std::vector<IpRange> proxies, ByteHandler& handler)
      : proxies_(std::move(proxies)), handler_(handler) {}

  Result<void> listen(ByteNetwork& network, const Address& address, std::size_t count_max) {
    MENDFS_TRY(plain_, network.listen(address, count_max, *this));
    return {};
  }
  Address address() const override { return plain_->address(); }
  Task<void> on_stream(std::unique_ptr<ByteStream> stream) override {
    const std::optional<IpRange> peer = parse_ip_range(stream->peer().host);
    if (peer && std::any_of(proxies_.begin(), proxies_.end(), [&](const IpRange& one) { return one.contains(*peer); }))
      stream = std::make_unique<ProxyStream>(std::move(stream));
    return handler_.on_stream(std::move(stream));
  }

 private:
  const std::vector<IpRange> proxies_;
  ByteHandler& handler_;
  std::unique_ptr<Listener> plain_;
};

class ProxiedNetwork final : public ByteNetwork {
 public:
  ProxiedNetwork(ByteNetwork& plain, std::vector<IpRange> proxies) : plain_(plain), proxies_(std::move(proxies)) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address, std::size_t count_max,
                                           ByteHandler& handler) override {
    auto listener = std::make_unique<ProxiedListener>(proxies_, handler);
    MENDFS_TRY_VOID(listener->listen(plain_, address, count_max));
    return std::unique_ptr<Listener>(std::move(listener));
  }

 private:
  ByteNetwork& plain_;
  const std::vector<IpRange> proxies_;
};

}  // namespace

Result<std::unique_ptr<ByteNetwork>> make_proxied_network(ByteNetwork& plain, const std::vector<std::string>& proxies) {
  std::vector<IpRange> ranges;
  for (const std::string& text : proxies) {
    const std::optional<IpRange> range = parse_ip_range(text);
    if (!range)
      return Error{ErrorCode::InvalidArgument,
                   "the proxy " + as_one_line(text) + " is no IP address, and no network such as 10.0.0.0/24"};
    ranges.push_back(*range);
  }
  return std::unique_ptr<ByteNetwork>(std::make_unique<ProxiedNetwork>(plain, std::move(ranges)));
}

}  // namespace mendfs
