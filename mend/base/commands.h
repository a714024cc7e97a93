// All subcommands of `mend`. Each function declares one, or a few related ones (command.h says how).
#pragma once

#include "mend/base/command.h"
#include "mend/base/overview.h"

namespace mendfs::mend {

void add_status(CLI::App& group, Choice& choice);
void add_top(CLI::App& group, Choice& choice);
void add_events(CLI::App& group, Choice& choice);
void add_file_commands(CLI::App& group, Choice& choice);  // info, verify, heal
void add_damaged(CLI::App& group, Choice& choice);
void add_declare_lost(CLI::App& group, Choice& choice);
void add_scrub(CLI::App& group, Choice& choice);
void add_census(CLI::App& group, Choice& choice);
void add_locks(CLI::App& group, Choice& choice);
void add_init(CLI::App& group, Choice& choice);
void add_join(CLI::App& group, Choice& choice);
void add_token(CLI::App& app, Choice& choice);
void add_host_commands(CLI::App& app, Choice& choice);
void add_key_new(CLI::App& group, Choice& choice);
void add_key_rotate(CLI::App& group, Choice& choice);
void add_server_list(CLI::App& group, Choice& choice);
void add_server_move(CLI::App& group, Choice& choice);
void add_server_add(CLI::App& group, Choice& choice);
void add_server_drain(CLI::App& group, Choice& choice);
void add_server_replace(CLI::App& group, Choice& choice);
void add_set(CLI::App& group, Choice& choice);
void add_folder_commands(CLI::App& group, Choice& choice);  // du, trash, versions
void add_clone(CLI::App& group, Choice& choice);
void add_snapshot(CLI::App& app, Choice& choice);
void add_snapshot_rollback(CLI::App& group, Choice& choice);
void add_mirror(CLI::App& group, Choice& choice);
void add_send_and_receive(CLI::App& app, Choice& choice);
void add_simulate(CLI::App& app, Choice& choice);
void add_meta(CLI::App& app, Choice& choice);
void add_checkpoint(CLI::App& app, Choice& choice);
void add_checkpoint_file(CLI::App& group, Choice& choice);  // export, verify
void add_checkpoint_accept(CLI::App& group, Choice& choice);
void add_upgrade(CLI::App& app, Choice& choice);
void add_user(CLI::App& app, Choice& choice);
void add_share(CLI::App& app, Choice& choice);

inline void add_commands(CLI::App& app, Choice& choice) {
  app.require_subcommand(1);
  app.fallthrough();  // --log-level may stand at the end, too
  add_clues(app, choice);
  // --help lists the commands in this order.
  add_init(app, choice);
  add_join(app, choice);
  add_token(app, choice);
  add_host_commands(app, choice);
  CLI::App& server = *app.add_subcommand(
      "server",
      "List, add, drain or replace single dataservers. In an installed cluster, mend join adds and replaces disks, and "
      "also sets up their services.");
  server.require_subcommand(1);
  add_server_list(server, choice);
  add_server_move(server, choice);
  add_server_add(server, choice);
  add_server_drain(server, choice);
  add_server_replace(server, choice);
  add_meta(app, choice);
  add_upgrade(app, choice);
  CLI::App& key = *app.add_subcommand("key", "Create or rotate the cluster key, which all hosts and clients share.");
  key.require_subcommand(1);
  add_key_new(key, choice);
  add_key_rotate(key, choice);
  add_status(app, choice);
  add_top(app, choice);
  add_events(app, choice);
  add_locks(app, choice);
  add_simulate(app, choice);
  add_set(app, choice);
  add_folder_commands(app, choice);
  add_clone(app, choice);
  add_snapshot(app, choice);
  add_mirror(app, choice);
  add_send_and_receive(app, choice);
  add_checkpoint(app, choice);
  add_file_commands(app, choice);
  add_damaged(app, choice);
  add_scrub(app, choice);
  add_census(app, choice);
  add_declare_lost(app, choice);
  add_user(app, choice);
  add_share(app, choice);
  add_overview(app);
}

}  // namespace mendfs::mend
