// The layout of a mount's ledger. The workers of later releases take it over as it is.
#include "client/base/ledger.h"

#include <catch2/catch.hpp>
#include <cstdint>
#include <vector>

namespace mendfs::client {
namespace {

template <NoteKind kOwnKind>
struct OneWordNote {
  static constexpr NoteKind kKind = kOwnKind;
  std::uint64_t word = 0;
  template <class V>
  void fields(V& v) {
    v("word", word);
  }
};
using SomeFile = OneWordNote<NoteKind::File>;
using SomeFrontEnd = OneWordNote<NoteKind::FrontEnd>;

}  // namespace

TEST_CASE("a ledger has the layout of 1.1.0", "[formats]") {
  // The mark of an overflow, and then cells: size, version, kind, key, count of bytes, bytes.
  std::vector<std::uint64_t> kept{0, 8, 0, 1, 40, 8, 111, 0, 0, 8, 2, 5, 0, 8, 222, 0, 0, 8, 3, 1, 40, 8, 333, 0, 0, 0};
  std::vector<std::uint64_t> memory(kept.size());
  Ledger written(memory);
  written.put(40, SomeFile{111});
  written.put(0, SomeFrontEnd{222});
  written.put(40, SomeFile{333});
  CHECK(memory == kept);

  const Ledger read(kept);
  CHECK(read.read<SomeFile>()->at(40).word == 333);
  CHECK(read.read<SomeFrontEnd>()->at(0).word == 222);
}

TEST_CASE("the kinds of a ledger's notes keep their numbers", "[formats]") {
  using enum NoteKind;
  int number = 0;
  for (const NoteKind kind : {Mount, File, Handle, Locks, Directory, FrontEnd})
    CHECK(static_cast<int>(kind) == number++);
}

}  // namespace mendfs::client
