#include "protocol/control/export_file.h"

#include <fmt/format.h>

#include <catch2/catch.hpp>

namespace mendfs::protocol::export_file_test {

/// The beginning, two pieces, and the end.
std::vector<std::string> parts_of_export(Level level = kLevel) {
  ExportWriter writer;
  std::vector<std::string> parts{
      writer.begin({.level = level, .cluster = {1, 2}, .time = 3, .index = 4, .inode_count = 5})};
  parts.push_back(writer.add({{"a", "1"}, {"b", ""}}));
  parts.push_back(writer.add({{"c", "3"}}));
  parts.push_back(writer.end());
  return parts;
}

std::string whole_export(Level level = kLevel) {
  const std::vector<std::string> parts = parts_of_export(level);
  return parts[0] + parts[1] + parts[2] + parts[3];
}

/// The entries and the index of the head, or the error.
std::string read_in_steps(std::string_view file, std::size_t step = 1000) {
  ExportReader reader;
  std::string found;
  for (std::size_t at = 0; at < file.size(); at += step) {
    const Result<StatePiece> piece = reader.feed(file.substr(at, step));
    if (!piece.ok()) return piece.error().message;
    for (const StateEntry& entry : *piece) found += entry.key + "=" + entry.value + " ";
  }
  const Result<ExportSummary> summary = reader.finish();
  return summary.ok() ? found + std::to_string(summary->head.index) : summary.error().message;
}

TEST_CASE("an export is read in steps of any size", "[export]") {
  const std::string file = whole_export();
  for (std::size_t step = 1; step <= file.size(); ++step) CHECK(read_in_steps(file, step) == "a=1 b= c=3 4");
}

TEST_CASE("an export of level 17 has the same bytes for ever", "[export]") {
  const std::string file = whole_export(17);
  CHECK(file.size() == 23 + 4 * (8 + 32) + 41 + 23 + 14);
  std::string checksum;
  for (const char byte : file.substr(file.size() - 32))
    checksum += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  CHECK(checksum == "e47ca1001b281d36e12637c5bcbd2bdc37088a2d2bcb480598e40e0f8a8d282f");
}

TEST_CASE("each flipped bit of an export is found, and each cut", "[export]") {
  const std::string file = whole_export();
  for (std::size_t at = 0; at < file.size(); ++at) {
    CAPTURE(at);
    CHECK_THAT(read_in_steps(file.substr(0, at)), Catch::StartsWith(at == 0 ? "it is empty" : "it is cut off"));
    for (int bit = 0; bit < 8; ++bit) {
      std::string flipped = file;
      flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
      CHECK_THAT(read_in_steps(flipped), Catch::Contains("damaged"));
    }
  }
}

TEST_CASE("whole pieces of an export cannot be left out, exchanged or added", "[export]") {
  const std::vector<std::string> parts = parts_of_export();
  CHECK_THAT(read_in_steps(parts[0] + parts[1] + parts[3]), Catch::StartsWith("it is damaged"));
  CHECK_THAT(read_in_steps(parts[0] + parts[2] + parts[1] + parts[3]), Catch::StartsWith("it is damaged"));
  CHECK_THAT(read_in_steps(whole_export() + "\n"), Catch::StartsWith("it has other bytes behind its end"));
}

TEST_CASE("an export of a newer version is refused", "[export]") {
  CHECK_THAT(read_in_steps(whole_export(kLevel + 1)), Catch::Contains("install the newer version"));
}

}  // namespace mendfs::protocol::export_file_test
