#include "mend/cluster/backup_list.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "answers/dataserver_status.h"
#include "env/addresses.h"
#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/files/folder_text.h"
#include "protocol/control/rescue.h"
#include "rpc/answer.h"

namespace mendfs::mend {
namespace {

struct StoredBackup {
  Address dataserver;
  protocol::RescueCopy copy;
};

/// An address in `named` takes precedence over the recorded one, because the dataserver may have moved.
Task<Result<std::vector<Address>>> find_all_dataservers(Servers* servers, std::vector<Address> named) {
  std::map<std::size_t, Address> by_id;
  for (const Address& address : named) {
    const Result<rpc::Value> answer = co_await servers->ask_server(address, "node.identity");
    const auto told = rpc::printable_answer<answers::DataserverIdentity>(answer);
    if (!answer.ok() && answer.code() != ErrorCode::NotSupported) co_return answer.error();
    if (!told.ok())
      co_return Error(ErrorCode::Refused, fmt::format("the server at {} is no dataserver", to_string(address)));
    if (!told->membership) continue;
    by_id[told->membership->slot] = address;
    const std::vector<std::string>& recorded = told->membership->addresses;
    for (std::size_t id = 0; id < recorded.size(); ++id)
      if (const Result<Address> other = parse_address(recorded[id]); other.ok()) by_id.try_emplace(id, *other);
  }
  if (by_id.empty())
    co_return Error(ErrorCode::Refused, "these dataservers are empty: mount their disks, or name one that has data");
  std::vector<Address> all;
  all.reserve(by_id.size());
  for (const auto& [id, address] : by_id) all.push_back(address);
  co_return all;
}

/// The newest backup comes first.
std::string describe_backups(std::vector<StoredBackup> backups) {
  std::ranges::stable_sort(backups, std::greater(), [](const StoredBackup& one) { return one.copy.end.rank(); });
  std::string lines = fmt::format("{:<16}  {:<19}  {}\n", "name", "last change", "dataserver");
  for (const auto& [dataserver, copy] : backups)
    lines += fmt::format("{:016x}  {}  {}{}\n", copy.id, moment_text(copy.end.time), to_string(dataserver),
                         copy.is_damaged ? ", damaged" : "");
  return lines;
}

}  // namespace

Task<Outcome> list_metadata_backups(Servers* servers, std::vector<Address> named) {
  const Result<std::vector<Address>> dataservers = co_await find_all_dataservers(servers, std::move(named));
  if (!dataservers.ok()) co_return complain(dataservers.error());
  std::vector<Task<Result<protocol::RescueCopies>>> questions;
  for (const Address& dataserver : *dataservers)
    questions.push_back(servers->ask_unmarked(dataserver, protocol::ListRescueRequest()));
  const std::vector<Result<protocol::RescueCopies>> lists = co_await all_of(servers->loop(), std::move(questions));
  std::vector<StoredBackup> backups;
  std::vector<Address> silent;
  for (std::size_t i = 0; i < lists.size(); ++i) {
    if (!lists[i].ok()) {
      silent.push_back((*dataservers)[i]);
      continue;
    }
    for (const protocol::RescueCopy& copy : lists[i]->copies)
      if (copy.is_whole) backups.push_back({(*dataservers)[i], copy});
  }
  Outcome outcome;
  if (!backups.empty()) outcome.output = describe_backups(std::move(backups));
  if (!silent.empty()) {
    outcome.exit_code = kExitNotWell;
    outcome.complaint =
        fmt::format("the list may be incomplete, because these dataservers do not answer: {}", to_string(silent));
  } else if (outcome.output.empty()) {
    outcome.output = "no dataserver has a metadata backup\n";
  }
  co_return outcome;
}

}  // namespace mendfs::mend
