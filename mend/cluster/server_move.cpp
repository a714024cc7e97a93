#include <fmt/core.h>

#include <memory>
#include <utility>

#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

struct Move {
  std::uint32_t slot = 0;
  Address address;
};

Task<Outcome> move_server(Servers* servers, Move move) {
  std::vector<rpc::Value> parameters{move.slot, to_string(move.address)};
  const auto answer = co_await servers->change("ring.move_server", std::move(parameters));
  if (!answer.ok()) co_return complain(answer.error());
  co_return Outcome{kExitDone, fmt::format("dataserver {} is at {}\n", move.slot, to_string(move.address)), ""};
}

}  // namespace

void add_server_move(CLI::App& group, Choice& choice) {
  auto move = std::make_shared<Move>();
  CLI::App& app = add_command(group, "move", "Announce a dataserver's new address to all servers and mounts.", choice);
  app.add_option("server", move->slot, "The dataserver's ID, as in `mend server list`")->required()->type_name("ID");
  cli::add_address(app, "address", move->address, "Its new address, as HOST:PORT")->required();
  run_on_choice(app, choice, move, move_server);
}

}  // namespace mendfs::mend
