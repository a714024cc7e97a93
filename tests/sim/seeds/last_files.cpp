#include "tests/sim/seeds/last_files.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "answers/cluster_status.h"
#include "client/base/prepared_write.h"
#include "env/future.h"
#include "rpc/answer.h"
#include "rpc/client.h"
#include "tests/sim/cluster/by_path.h"
#include "tests/sim/cluster/client_program.h"

namespace mendfs::sim {

Task<void> LastFiles::begin() {
  filesystem_ = co_await mount_patiently(machine_.env(), cluster_.mount_options(machine_));
  writing_.spawn(keep_writing());
  for (const Address& member : cluster_.meta_addresses()) watching_.spawn(watch_status(member));
}

void LastFiles::stop() {
  is_stopped_ = true;
  watching_.cancel_all();
}

Task<void> LastFiles::keep_writing() {
  Env& env = machine_.env();
  while (!is_stopped_) {
    Written& file = files_.emplace_back();
    file.name = fmt::format("amid the loss {}", files_.size());
    file.bytes.assign(env.random.next() % (size_max_ + 1), static_cast<char>('a' + files_.size() % 26));
    const Result<void> written = co_await write(&file);
    if (written.ok()) file.synced_at = env.loop.now();
    co_await sleep_for(env.loop, 300ms);
  }
  co_await filesystem_->unmount(env.loop.now() + kSettlesWithin);
  is_done_ = true;
}

Task<Result<void>> LastFiles::write(Written* file) {
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = file->name;
  request.mode = S_IFREG | 0644;
  client::OpenFlags flags;
  flags.write = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem_->create(std::move(request), flags));
  file->data = opened.attributes.data();
  Buffer bytes = Buffer::copy_of(bytes_of(file->bytes));
  client::PreparedWrite prepared = client::prepare_write(0, std::move(bytes), client::block_size_of(opened.handle));
  const auto written = co_await filesystem_->write(opened.handle, std::move(prepared));
  Result<void> done = written.ok() ? Result<void>() : written.error();
  if (done.ok()) done = co_await filesystem_->fsync(opened.handle, false);
  (void)co_await filesystem_->flush(opened.handle);
  filesystem_->release(opened.handle);
  co_return done;
}

Task<void> LastFiles::watch_status(Address member) {
  Env& env = machine_.env();
  for (;;) {
    const Time asked = env.loop.now();
    std::vector<rpc::Value> nothing;
    const auto status = rpc::from_answer<answers::ClusterStatus>(
        co_await rpc::call(env.network, member, "ring.status", std::move(nothing), asked + 1s));
    if (status.ok() && status->rescue && !status->rescue->dataservers.empty())
      promised_until_ = std::max(promised_until_, asked - 3s);
    co_await sleep_for(env.loop, 250ms);
  }
}

Task<void> LastFiles::check() {
  SimProcess& machine = cluster_.new_client();
  Env& env = machine.env();
  while (!is_done_) co_await sleep_for(env.loop, 100ms);
  const auto filesystem = co_await mount_patiently(env, cluster_.mount_options(machine));
  for (const Written& file : files_) co_await check_file(*filesystem, &file);
  env.log.debug("the last files are checked written={} promised={} nameless={}", files_.size(),
                std::ranges::count_if(files_, [this](const Written& one) { return one.synced_at <= promised_until_; }),
                nameless_.size());
  co_await filesystem->unmount(env.loop.now() + 5s);
}

Task<void> LastFiles::check_file(client::Filesystem& filesystem, const Written* file) {
  const std::string path = "/" + file->name;
  const bool is_promised = file->synced_at <= promised_until_;
  const Result<protocol::Attributes> found = co_await find_path(filesystem, path);
  if (!found.ok()) {
    if (is_promised) journal_.fail(path + " was synced 3 s before the loss, and has no name");
    nameless_.insert(file->data);
    co_return;
  }
  // specification/restore.md: a file that was written since "has its newest data and size".
  if (file->synced_at != Time::max()) {
    const Time begun = cluster_.world().now();
    const Result<std::string> bytes = co_await content_of_inode(filesystem, found->inode);
    if (bytes.ok() ? *bytes != file->bytes : !journal_.excuse_away_copy(bytes.code(), ranges_of(found->layout), begun))
      journal_.fail(path + " was synced, and lacks its bytes");
  }
  (void)co_await remove_path(filesystem, path);
}

}  // namespace mendfs::sim
