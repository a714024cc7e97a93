#include "tests/sim/cluster/users.h"

#include <fmt/core.h>

namespace mendfs::sim {
namespace {

constexpr std::uint32_t kWriters = 2;
constexpr Duration kReaderPauseMax = 500ms;
constexpr std::uint32_t kSharedOperations = 100;

}  // namespace

void Users::start(WorkerOptions options, bool with_names) {
  options_ = options;
  for (std::uint32_t i = 0; i < kWriters; ++i) {
    Writer& writer = writers_.emplace_back();
    writer.machine = &cluster_.new_client();
    writer.operations_left = options.operation_count;
    start_writer(i);
  }
  reader_machine_ = &cluster_.new_client();
  start_reader();
  if (!with_names) return;
  names_machine_ = &cluster_.new_client();
  start_names();
}

void Users::start_sharers() {
  using Role = SharedProgram::Role;
  for (const Role role : {Role::Maker, Role::Writer, Role::Reader}) {
    const std::uint32_t count = role == Role::Reader ? UINT32_MAX : kSharedOperations;
    sharers_.push_back({&cluster_.new_client(), role, {}, count});
    start_sharer(sharers_.back());
  }
}

void Users::start_lockers() {
  lockers_.resize(2);
  for (Locker& locker : lockers_) {
    locker.machine = &cluster_.new_client();
    start_locker(locker);
  }
}

void Users::start_locker(Locker& locker) {
  client::Options mount = cluster_.mount_options(*locker.machine);
  locker.machine->start([&](Env& env) {
    auto program = std::make_shared<LockProgram>(env, std::move(mount), journal_, &locker == lockers_.data());
    locker.program = program;
    return program;
  });
}

void Users::start_sharer(Sharer& sharer) {
  client::Options mount = cluster_.mount_options(*sharer.machine);
  const SharedModel::Mount number = ++shared_lives_;
  // Only who reads: of what a mount writes its kernel has the pages too.
  mount.keep_pages = sharer.role == SharedProgram::Role::Reader && number % 2 == 1;
  mount.client_name += fmt::format(".{}", number);
  sharer.machine->start([&](Env& env) {
    auto program =
        std::make_shared<SharedProgram>(env, std::move(mount), journal_, sharer.role, number, sharer.operations_left);
    sharer.program = program;
    return program;
  });
}

/// Requires: its machine dies next.
void Users::end(Sharer& sharer) {
  if (const auto program = sharer.program.lock()) sharer.operations_left = program->operations_left();
}

void Users::kill(Sharer& sharer) {
  if (!sharer.machine->alive() || sharer.finished()) return;
  end(sharer);
  sharer.machine->kill();
}

void Users::start_writer(std::size_t which) {
  Writer& writer = writers_[which];
  WorkerOptions options = options_;
  options.operation_count = writer.operations_left;
  if (options.uid != 0) options.uid += static_cast<std::uint32_t>(which);
  client::Options mount = cluster_.mount_options(*writer.machine);
  std::string name = fmt::format("writer{}", which);
  if (writer.lives > 0) {
    name += fmt::format(".{}", writer.lives);
    mount.client_name += fmt::format(".{}", writer.lives);
  }
  ++writer.lives;
  options.client = mount.client_name;
  writer.machine->start([&](Env& env) {
    auto program = std::make_shared<WriterProgram>(env, std::move(mount), journal_, std::move(name), options,
                                                   std::move(writer.inheritance));
    writer.program = program;
    return program;
  });
}

void Users::start_reader() {
  client::Options mount = cluster_.mount_options(*reader_machine_);
  reader_machine_->start([&](Env& env) {
    auto program = std::make_shared<ReaderProgram>(env, std::move(mount), journal_, kReaderPauseMax);
    reader_ = program;
    return program;
  });
}

void Users::start_names() {
  client::Options mount = cluster_.mount_options(*names_machine_);
  mount.client_name += fmt::format(".{}", names_lives_++);
  names_machine_->start([&](Env& env) {
    auto program = std::make_shared<NameProgram>(env, std::move(mount), journal_, ledger_);
    names_ = program;
    return program;
  });
}

void Users::kill_names() {
  if (names_machine_ == nullptr) return;
  if (const auto program = names_.lock()) {
    if (program->finished()) return;
    program->die();
  }
  names_machine_->kill();
}

/// Requires: its machine dies next.
void Users::end(Writer& writer, bool may_have_delivered) {
  const auto program = writer.program.lock();
  if (!program || program->finished()) return;
  writer.operations_left = program->operations_left();
  writer.inheritance = program->die(may_have_delivered);
}

SimProcess& Users::machine(std::size_t which) {
  std::vector<SimProcess*> all{reader_machine_};
  if (names_machine_ != nullptr) all.push_back(names_machine_);
  for (const Writer& writer : writers_) all.push_back(writer.machine);
  for (const Sharer& sharer : sharers_) all.push_back(sharer.machine);
  for (const Locker& locker : lockers_) all.push_back(locker.machine);
  return *all.at(which);
}

void Users::kill(std::size_t which) {
  if (which < writers_.size()) return kill(writers_[which]);
  which -= writers_.size();
  if (which < sharers_.size()) return kill(sharers_[which]);
  which -= sharers_.size();
  if (which < lockers_.size()) return lockers_[which].machine->kill();
  which -= lockers_.size();
  if (which == 0) return reader_machine_->kill();
  kill_names();
}

void Users::kill(Writer& writer) {
  const auto is_finished = [&writer] {
    const auto program = writer.program.lock();
    return program && program->finished();
  };
  if (!writer.machine->alive() || is_finished()) return;
  end(writer, true);
  writer.machine->kill();
}

void Users::lose_all_power() {
  for (Writer& writer : writers_) {
    if (!writer.machine->alive()) continue;
    end(writer, false);
    if (writer.program.lock() && writer.program.lock()->finished()) continue;
    writer.machine->power_cut();
  }
  if (const auto program = names_.lock()) {
    if (!program->finished()) program->die();
  }
  if (names_machine_ != nullptr && !names_done()) names_machine_->power_cut();
  reader_machine_->power_cut();
  for (Locker& locker : lockers_) locker.machine->power_cut();
  for (Sharer& sharer : sharers_) {
    if (!sharer.machine->alive() || sharer.finished()) continue;
    end(sharer);
    sharer.machine->power_cut();
  }
}

void Users::restart_dead() {
  for (std::size_t i = 0; i < writers_.size(); ++i)
    if (!writers_[i].machine->alive()) start_writer(i);
  if (!reader_machine_->alive()) start_reader();
  if (names_machine_ != nullptr && !names_machine_->alive()) start_names();
  for (Sharer& sharer : sharers_)
    if (!sharer.machine->alive()) start_sharer(sharer);
  for (Locker& locker : lockers_)
    if (!locker.machine->alive()) start_locker(locker);
}

bool Users::names_done() const {
  const auto program = names_.lock();
  return program && program->finished();
}

bool Users::done() const {
  for (const Writer& writer : writers_) {
    const auto program = writer.program.lock();
    if (!program || !program->finished()) return false;
  }
  for (const Sharer& sharer : sharers_)
    if (sharer.role != SharedProgram::Role::Reader && !sharer.finished()) return false;
  return names_machine_ == nullptr || names_done();
}

void Users::stop_reader() {
  for (const Locker& locker : lockers_)
    if (const auto program = locker.program.lock()) program->stop();
  if (const auto program = reader_.lock()) program->stop();
  for (const Sharer& sharer : sharers_) {
    const auto program = sharer.program.lock();
    if (program && sharer.role == SharedProgram::Role::Reader) program->stop();
  }
}

bool Users::reader_done() const {
  for (const Locker& locker : lockers_)
    if (!locker.finished()) return false;
  for (const Sharer& sharer : sharers_)
    if (!sharer.finished()) return false;
  const auto program = reader_.lock();
  return program && program->finished();
}

std::string Users::describe() const {
  std::string text;
  for (const Writer& writer : writers_) {
    const auto program = writer.program.lock();
    text += program ? program->describe() + "; " : writer.machine->name() + " is dead; ";
  }
  for (const Sharer& sharer : sharers_) {
    const auto program = sharer.program.lock();
    text += program ? program->describe() + "; " : sharer.machine->name() + " is dead; ";
  }
  for (const Locker& locker : lockers_)
    if (const auto program = locker.program.lock()) text += program->describe() + "; ";
  if (const auto program = names_.lock()) text += program->describe() + "; ";
  if (const auto program = reader_.lock()) text += program->describe() + "; ";
  return text;
}

}  // namespace mendfs::sim
