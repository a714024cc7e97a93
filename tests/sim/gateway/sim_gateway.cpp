#include "tests/sim/gateway/sim_gateway.h"

#include <array>
#include <utility>

#include "tests/sim/gateway/answers.h"

namespace mendfs::sim {
namespace {

constexpr std::uint32_t kServerCount = 3;

Address address_of(Door door) {
  constexpr std::array<std::uint16_t, kDoorCount> kPorts = {5000, 5101, 5001, 5011, 6001};
  return {"127.0.0.1", kPorts.at(static_cast<std::size_t>(door))};
}

class OpenPort final : public Listener {
 public:
  explicit OpenPort(Address address) : address_(std::move(address)) {}
  Address address() const override { return address_; }

 private:
  const Address address_;
};

}  // namespace

SimGateway::SimGateway(std::uint64_t seed)
    : world_(seed),
      cluster_(world_, kServerCount),
      open_process_(cluster_.new_client()),
      guarded_process_(cluster_.new_client()),
      threads_(open_process_.loop()) {
  cluster_.start_all();
  gateway::GatewayOptions open;
  open.address = address_of(Door::Main);
  open.node_ports = {address_of(Door::Node).port};
  open.text_ports = {address_of(Door::Master).port, address_of(Door::Chunks).port};
  open.has_lab = true;
  open_ = start(open_process_, std::move(open));
  gateway::GatewayOptions guarded;
  guarded.address = address_of(Door::Guarded);
  guarded.guard.password_hash = "$1$salt$qJH7.N4xYta3aEG/dfqo/0";  // of a kind that is quick to make
  guarded_ = start(guarded_process_, std::move(guarded));
  MENDFS_ASSERT(world_.run_until([&] { return cluster_.healthy(); }));
}

std::unique_ptr<gateway::Gateway> SimGateway::start(SimProcess& process, gateway::GatewayOptions options) {
  options.client = cluster_.mount_options(process);
  options.client.keep_pages = true;
  options.folder = {"files"};
  options.clock.ask_kernel = [] { return ClockSync(); };
  ByteNetwork& network = *this;
  auto made = std::make_unique<gateway::Gateway>(process.env(), network, threads_, std::move(options));
  MENDFS_ASSERT(run(world_, made->start()).ok());
  return made;
}

Result<std::unique_ptr<Listener>> SimGateway::listen(const Address& address, std::size_t, ByteHandler& handler) {
  handlers_[address.port] = &handler;
  return std::unique_ptr<Listener>(std::make_unique<OpenPort>(address));
}

void SimGateway::make_files() {
  for (std::size_t i = 0; i < kMakingSeedCount; ++i) talk(seeds()[i].connection());
}

std::string SimGateway::talk(const Connection& connection) {
  const Address address = address_of(connection.door);
  const std::size_t piece_size = connection.piece_size == 0 ? connection.bytes.size() : connection.piece_size;
  std::string heard;
  auto client = std::make_unique<ScriptedClient>(address, connection.bytes, piece_size, heard);
  run(world_, handlers_.at(address.port)->on_stream(std::move(client)));
  return heard;
}

std::string SimGateway::flaw_with(const Connection& connection) {
  const std::string heard = talk(connection);
  for (SimProcess* process : {&open_process_, &guarded_process_})
    if (process->log().contains("met a bug")) return "an exception was thrown";
  for (Slot slot = 0; slot < kServerCount; ++slot)
    if (!cluster_.data_host(slot)->ended().empty()) return "a dataserver has ended";
  if (!cluster_.meta_host()->ended().empty()) return "the metaserver has ended";
  if (heard.find("takes no part now") != std::string::npos) {
    for (Slot slot = 0; slot < kServerCount; ++slot)
      talk(Seed{Door::Main, "POST /api/nodes/" + gateway::node_name(slot) + "/start", "", "", ""}.connection());
  }
  if (!speaks_http(connection.door)) return heard.size() > 1024 ? "an answer has more than 1,024 bytes" : "";
  const std::string flaw = flaw_in_answers(connection.bytes, heard);
  return flaw.empty() ? flaw : flaw + ":\n" + heard;
}

}  // namespace mendfs::sim
