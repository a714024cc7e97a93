#include "mend/cluster/top_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/text.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

constexpr std::size_t kFiguresWidth = 47;
constexpr std::size_t kNameWidthMin = 12;

struct TopRow {
  std::string name;
  answers::Load load;
};

struct TopTable {
  const char* title;
  std::vector<TopRow> rows;
  std::uint64_t left_out = 0;
};

std::string name_of_row(const answers::MountLoad& row) { return row.client; }

std::string name_of_row(const answers::UserLoad& row) {
  if (row.account) return *row.account + " (account)";
  if (!row.uid) return "all others";
  const std::string uid = std::to_string(*row.uid);
  const std::string name = user_name(*row.uid);
  return name == uid ? "uid " + uid : fmt::format("{} (uid {})", name, uid);
}

std::string name_of_row(const answers::DataserverLoad& row) { return fmt::format("{} {}", row.slot, row.address); }

template <class Row>
TopTable top_table(const char* title, const std::vector<Row>& rows, std::uint64_t left_out) {
  TopTable table{title, {}, left_out};
  for (const Row& row : rows) table.rows.push_back({as_one_line(name_of_row(row)), row.load});
  return table;
}

std::string wait_text(double ms) {
  if (ms >= 1000) return fmt::format("{:.1f} s", ms / 1000);
  return fmt::format("{:.{}f} ms", ms, ms < 10 ? 2 : 0);
}

std::string figures_of_row(const TopRow& row) {
  if (row.load.is_silent()) return "  does not answer";
  if (!row.load.rates) return "  no figures";
  const answers::LoadRates& rates = *row.load.rates;
  const auto rate = [](double bytes) { return bytes_text(static_cast<std::uint64_t>(bytes)); };
  const double calls = rates.calls_per_second;
  return fmt::format(" {:>10} {:>10} {:>7.{}f} {:>7} {:>8}", rate(rates.read_bytes_per_second),
                     rate(rates.write_bytes_per_second), calls, calls > 0 && calls < 10 ? 1 : 0,
                     calls > 0 ? wait_text(rates.wait_ms) : "-", rates.waiting);
}

/// Leaves out the middle: a mount is known by its host and by the end of its path.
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
  const auto rank = [](const TopRow& row) {
    const answers::LoadRates rates = row.load.rates.value_or(answers::LoadRates());
    return std::pair(row.load.is_silent(), rates.read_bytes_per_second + rates.write_bytes_per_second);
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

std::string describe_top(const answers::LoadStatus& load, std::optional<Screen> screen) {
  std::array<TopTable, 3> tables{top_table("MOUNT", load.mounts, load.mounts_left_out),
                                 top_table("USER", load.users, load.users_left_out),
                                 top_table("DATASERVER", load.dataservers, 0)};
  if (screen) fit_tables(tables, screen->height);
  std::size_t width = kNameWidthMin;
  for (const TopTable& table : tables)
    for (const TopRow& row : table.rows) width = std::max(width, row.name.size());
  if (screen) width = std::min(width, std::max(screen->width, kNameWidthMin + kFiguresWidth) - kFiguresWidth);
  std::string page = moment_text(load.time_ns) + "\n";
  for (const TopTable& table : tables) {
    page += fmt::format("\n{:<{}} {:>10} {:>10} {:>7} {:>7} {:>8}\n", table.title, width, "READ/s", "WRITE/s",
                        "CALLS/s", "WAIT", "WAITING");
    for (const TopRow& row : table.rows)
      page += fmt::format("{:<{}}{}\n", cut_name(row.name, width), width, figures_of_row(row));
    if (table.left_out > 0) page += fmt::format("and {} more\n", table.left_out);
  }
  return page;
}

std::string silence_in(const answers::LoadStatus& load) {
  std::vector<std::string> silent;
  for (const answers::DataserverLoad& row : load.dataservers)
    if (row.load.is_silent()) silent.push_back(fmt::format("dataserver {}", row.slot));
  for (const answers::MountLoad& row : load.mounts)
    if (row.load.is_silent()) silent.push_back("the mount " + as_one_line(row.client));
  if (silent.empty()) return "";
  if (silent.size() == 1) return silent.front() + " does not answer: its load is missing here";
  return fmt::format("{} and {} more do not answer: their load is missing here", silent.front(), silent.size() - 1);
}

}  // namespace mendfs::mend
