#include "corrupt/options.h"

#include "cli/command_line.h"
#include "cli/help.h"

namespace mendfs::corrupt {

std::variant<Options, int> parse_options(int argc, const char* const* argv) {
  Options options;
  cli::CommandLine line(
      "corrupt",
      "Damage a stored block on purpose, to test or demonstrate repair. By default it flips one random byte in one "
      "random block of the file, on one dataserver. The block is repaired when a read or a scrub finds the damage.");
  CLI::App& app = line.app();
  cli::add_examples(app, {"corrupt --list 2222 /demo/file", "corrupt --mode zero --block 0 2222 /demo/file"});
  cli::add_address(app, "dataserver", options.dataserver, "Port, or host:port, of the dataserver to damage")
      ->required();
  app.add_option("path", options.path, "The file, from the root of the filesystem: /folder/file")->required();
  app.add_option("--block", options.wish.block, "This block of the file, counted from 0")->type_name("N");
  app.add_option("--copy", options.wish.copy, "Only a block of which the server has this copy, counted from 0")
      ->type_name("N");
  app.add_option(
         "--mode", options.mode,
         "What to do to the block: flip (one byte), zero, truncate, delete, or stale (put an older version back)")
      ->check(CLI::IsMember({"flip", "zero", "truncate", "delete", "stale"}))
      ->type_name("MODE");
  app.add_option("--seed", options.seed, "Seed for the random choices, to repeat a run")->type_name("N");
  app.add_flag("--json", options.json, "Print JSON");
  app.add_flag("--list", options.list, "Damage nothing: print where each block of the file is");
  if (std::optional<int> exit_code = line.parse(argc, argv)) return *exit_code;
  options.log_level = line.log_level();
  options.key_file = line.key_file();
  if (!options.path.starts_with('/')) options.path.insert(0, 1, '/');
  return options;
}

}  // namespace mendfs::corrupt
