#include "mend/cluster/top_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/text.h"
#include "mend/base/answer.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

constexpr std::size_t kFiguresWidth = 47;
constexpr std::size_t kNameWidthMin = 12;

struct TopTable {
  const char* title;
  std::vector<rpc::Struct> rows;
  std::string (*name_of)(const rpc::Struct&);
  std::uint64_t left_out = 0;
};

std::string mount_of_row(const rpc::Struct& row) { return text(row, "client"); }

std::string user_of_row(const rpc::Struct& row) {
  if (row.contains("account")) return text(row, "account") + " (account)";
  if (!row.contains("uid")) return "all others";
  const std::string uid = std::to_string(number(row, "uid"));
  const std::string name = user_name(static_cast<std::uint32_t>(number(row, "uid")));
  return name == uid ? "uid " + uid : fmt::format("{} (uid {})", name, uid);
}

std::string server_of_row(const rpc::Struct& row) {
  return fmt::format("{} {}", number(row, "slot"), text(row, "address"));
}

bool is_silent_row(const rpc::Struct& row) { return text(row, "state") == "silent"; }

std::string wait_text(double ms) {
  if (ms >= 1000) return fmt::format("{:.1f} s", ms / 1000);
  return fmt::format("{:.{}f} ms", ms, ms < 10 ? 2 : 0);
}

std::string figures_of_row(const rpc::Struct& row) {
  if (is_silent_row(row)) return "  does not answer";
  if (text(row, "state") != "up") return "  no figures";
  const auto rate = [&](const char* name) { return bytes_text(static_cast<std::uint64_t>(real(row, name))); };
  const double calls = real(row, "calls_per_second");
  return fmt::format(" {:>10} {:>10} {:>7.{}f} {:>7} {:>8}", rate("read_bytes_per_second"),
                     rate("write_bytes_per_second"), calls, calls > 0 && calls < 10 ? 1 : 0,
                     calls > 0 ? wait_text(real(row, "wait_ms")) : "-", number(row, "waiting"));
}

/// The middle goes: a mount is known by its host and by the end of its path.
std::string cut_name(const std::string& name, std::size_t width) {
  if (name.size() <= width) return name;
  const auto is_inside = [&](std::size_t at) { return (static_cast<unsigned char>(name[at]) & 0xc0) == 0x80; };
  std::size_t head = (width - 2) / 3;
  std::size_t tail = name.size() - (width - 2 - head);
  while (head > 0 && is_inside(head)) --head;
  while (tail < name.size() && is_inside(tail)) ++tail;
  return name.substr(0, head) + ".." + name.substr(tail);
}

/// The longest table gives way. Dataservers come by their IDs, so their trouble and their work move up first.
void fit_tables(std::array<TopTable, 3>& tables, std::size_t height) {
  const auto line_count = [&] {
    std::size_t count = 2;  // the first, and one for the cursor
    for (const TopTable& table : tables) count += 2 + table.rows.size() + (table.left_out > 0 ? 1 : 0);
    return count;
  };
  const auto rank = [](const rpc::Struct& row) {
    return std::pair(is_silent_row(row), real(row, "read_bytes_per_second") + real(row, "write_bytes_per_second"));
  };
  if (line_count() > height) std::ranges::stable_sort(tables.back().rows, std::greater<>(), rank);
  while (line_count() > height) {
    TopTable& longest = *std::ranges::max_element(tables, std::less<>(), [](const auto& t) { return t.rows.size(); });
    if (longest.rows.size() <= 1) return;
    longest.rows.pop_back();
    ++longest.left_out;
  }
}

}  // namespace

std::string describe_top(const rpc::Struct& load, std::optional<Screen> screen) {
  std::array<TopTable, 3> tables{{{"MOUNT", structs(load, "mounts"), mount_of_row, number(load, "mounts_left_out")},
                                  {"USER", structs(load, "users"), user_of_row, number(load, "users_left_out")},
                                  {"DATASERVER", structs(load, "dataservers"), server_of_row, 0}}};
  if (screen) fit_tables(tables, screen->height);
  std::size_t width = kNameWidthMin;
  for (const TopTable& table : tables)
    for (const rpc::Struct& row : table.rows) width = std::max(width, as_one_line(table.name_of(row)).size());
  if (screen) width = std::min(width, std::max(screen->width, kNameWidthMin + kFiguresWidth) - kFiguresWidth);
  std::string page = moment_text(static_cast<std::int64_t>(number(load, "time_ns"))) + "\n";
  for (const TopTable& table : tables) {
    page += fmt::format("\n{:<{}} {:>10} {:>10} {:>7} {:>7} {:>8}\n", table.title, width, "READ/s", "WRITE/s",
                        "CALLS/s", "WAIT", "WAITING");
    for (const rpc::Struct& row : table.rows)
      page += fmt::format("{:<{}}{}\n", cut_name(as_one_line(table.name_of(row)), width), width, figures_of_row(row));
    if (table.left_out > 0) page += fmt::format("and {} more\n", table.left_out);
  }
  return page;
}

std::string silence_in(const rpc::Struct& load) {
  std::vector<std::string> silent;
  for (const rpc::Struct& row : structs(load, "dataservers"))
    if (is_silent_row(row)) silent.push_back(fmt::format("dataserver {}", number(row, "slot")));
  for (const rpc::Struct& row : structs(load, "mounts"))
    if (is_silent_row(row)) silent.push_back("the mount " + as_one_line(mount_of_row(row)));
  if (silent.empty()) return "";
  if (silent.size() == 1) return silent.front() + " does not answer: its load is missing here";
  return fmt::format("{} and {} more do not answer: their load is missing here", silent.front(), silent.size() - 1);
}

}  // namespace mendfs::mend
