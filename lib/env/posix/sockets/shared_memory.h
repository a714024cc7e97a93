// Memory that both ends of a connection within one machine see. Large frames are put there instead of
// into the socket: one copy instead of two, and none of the kernel's work on packets (docs/internals/costs.md, "Shared
// memory").
//
// Who connects makes it and offers it with the Upgrade; who cannot open it, as on another machine, says nothing, and
// everything goes through the socket. One half belongs to each side: only its owner puts data there, and leaves a piece
// alone until the other side has given it back. The memory lives as long as any buffer that lies in it, whatever
// becomes of the connection and of the other process. Loop thread only; buffers may end their life in any.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "env/posix/system/file_descriptor.h"

namespace mendfs {

class SharedMemory : public std::enable_shared_from_this<SharedMemory> {
 public:
  /// Smaller frames are better off in the socket.
  static constexpr std::size_t kFrameSizeMin = 16u << 10;
  /// Of each side: what sixteen programs read ahead, or write, on a mount of four servers. It takes memory as it is
  /// used.
  static constexpr std::size_t kSize = 32u << 20;
  /// The grain in which it is given out.
  static constexpr std::size_t kUnitSize = 64u << 10;

  /// Null when the kernel gives none.
  static std::shared_ptr<SharedMemory> make();
  /// What another process of this machine has made. Null when there is no such thing, or it may not be opened.
  static std::shared_ptr<SharedMemory> open(std::string_view offer);
  ~SharedMemory();
  SharedMemory(const SharedMemory&) = delete;

  /// For open(), in the other process: a word.
  std::string offer() const;

  /// Copies the pieces, one after another, and `last` behind them to where the other side finds them: the answer is for
  /// its take(). Nothing when there is no room now.
  std::optional<std::uint32_t> put(const std::vector<Buffer>& pieces, ByteView last = {});
  /// Nothing large was sent for a while: gives our half back to the system, unless the other side still uses some.
  void shrink();
  /// What the other side has put there; given back when the buffer ends. Malformed: it cannot be there.
  Result<Buffer> take(std::uint32_t place, std::size_t size);

 private:
  using Token = std::array<std::uint64_t, 2>;
  enum class Side : std::uint8_t { Maker, Opener };
  struct Control;
  static constexpr std::size_t kUnitCount = kSize / kUnitSize;
  /// Units [first, end) of our half.
  struct Piece {
    std::uint32_t first = 0;
    std::uint32_t end = 0;
  };

  SharedMemory(FileDescriptor file, std::byte* memory, Side side);
  static std::shared_ptr<SharedMemory> map(FileDescriptor file, Side side);
  Control& control() const;
  std::byte* half(Side side) const;
  void take_back();
  std::optional<Piece> find_free(std::uint32_t unit_count) const;
  /// Has the kernel make all pages of our first units at once, which takes half as long as one by one. False: there is
  /// no memory, and who touched them would be killed.
  bool make_present(std::uint32_t unit_count);

  FileDescriptor file_;
  std::byte* memory_;
  Side side_;
  std::bitset<kUnitCount> used_;  // units of our half
  std::vector<Piece> lent_;
  std::uint32_t present_ = 0;  // units of our half that have been used before
};

}  // namespace mendfs
