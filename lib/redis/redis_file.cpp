#include "redis/redis_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace mendfs::redis {
namespace {

/// With the header of a Redis string, a chunk fills one size class of the allocator.
constexpr std::uint64_t kChunkSize = (32u << 10) - 16;

std::uint64_t chunks_in(std::uint64_t size) { return (size + kChunkSize - 1) / kChunkSize; }

/// Requires: the file has chunks beyond `size`.
Command delete_beyond(const StoredFile& file, std::uint64_t size) {
  Command command{"DEL"};
  for (std::uint64_t index = chunks_in(size); index < chunks_in(file.size); ++index)
    command.push_back(file.keys.chunk(file.number, index));
  return command;
}

class RedisFile final : public File {
 public:
  explicit RedisFile(std::shared_ptr<StoredFile> file) : file_(std::move(file)) {}

  Result<void> write(std::uint64_t offset, std::span<const ByteView> pieces) override {
    std::string bytes;
    for (const ByteView piece : pieces) bytes.append(reinterpret_cast<const char*>(piece.data()), piece.size());
    std::vector<Command> commands;
    for (std::uint64_t done = 0; done < bytes.size();) {
      const std::uint64_t index = (offset + done) / kChunkSize;
      const std::uint64_t within = (offset + done) % kChunkSize;
      const std::uint64_t count = std::min(kChunkSize - within, bytes.size() - done);
      // A new chunk gets its full size at once, because a string that grows takes twice its size.
      if (index >= chunks_in(file_->size) && within + count < kChunkSize)
        commands.push_back(set_range(index, kChunkSize - 1, std::string(1, '\0')));
      commands.push_back(set_range(index, within, bytes.substr(done, count)));
      done += count;
    }
    if (commands.empty()) return {};
    return change(std::move(commands), std::max(file_->size, offset + bytes.size()));
  }

  Result<void> truncate(std::uint64_t size) override {
    if (size == file_->size) return file_->redis->usable();
    std::vector<Command> commands;
    if (chunks_in(size) < chunks_in(file_->size)) commands.push_back(delete_beyond(*file_, size));
    if (const std::uint64_t within = size % kChunkSize; size < file_->size && within != 0)
      commands.push_back(set_range(size / kChunkSize, within, std::string(kChunkSize - within, '\0')));
    return change(std::move(commands), size);
  }

  Result<Buffer> read_now(std::uint64_t offset, std::size_t size) override {
    const std::uint64_t end = offset + std::min<std::uint64_t>(size, file_->size - std::min(file_->size, offset));
    if (end == offset) return Buffer();
    std::vector<Command> commands;
    for (std::uint64_t at = offset; at < end; at += kChunkSize - at % kChunkSize) {
      const std::uint64_t last = std::min(kChunkSize, at % kChunkSize + (end - at)) - 1;
      commands.push_back({"GETRANGE", file_->keys.chunk(file_->number, at / kChunkSize),
                          std::to_string(at % kChunkSize), std::to_string(last)});
    }
    MENDFS_TRY(const std::vector<Reply> replies, file_->redis->call_all(commands));
    Buffer buffer = Buffer::allocate(end - offset);
    std::byte* const out = buffer.writable().data();
    // Bytes that no key has read as zeros. If they were lost, the store's checksums show that.
    std::memset(out, 0, buffer.size());
    std::uint64_t at = offset;
    for (const Reply& reply : replies) {
      const std::uint64_t asked = std::min(kChunkSize - at % kChunkSize, end - at);
      std::copy_n(bytes_of(reply.text).begin(), std::min<std::uint64_t>(asked, reply.text.size()), out + (at - offset));
      at += asked;
    }
    return buffer;
  }

  Task<Result<Buffer>> read(std::uint64_t offset, std::size_t size, Reading /*how*/) override {
    co_return read_now(offset, size);
  }
  /// Redis has synced each write before it answered, or never does.
  Result<void> sync_now() override { return file_->redis->confirm(); }
  Task<Result<void>> sync() override { co_return sync_now(); }
  Result<std::uint64_t> size() override { return file_->size; }
  Result<void> preallocate(std::uint64_t /*size*/) override {
    return Error{ErrorCode::NotSupported, "zeros ahead gain nothing in Redis"};
  }
  void start_writeback() override {}

 private:
  Command set_range(std::uint64_t index, std::uint64_t within, std::string bytes) const {
    Command command{"SETRANGE", file_->keys.chunk(file_->number, index), std::to_string(within)};
    command.push_back(std::move(bytes));
    return command;
  }
  Result<void> change(std::vector<Command> commands, std::uint64_t size) {
    if (size != file_->size && !file_->name.empty()) commands.push_back(file_->entry(file_->name, size));
    MENDFS_TRY_VOID(file_->redis->transact(std::move(commands)));
    file_->size = size;
    return {};
  }

  std::shared_ptr<StoredFile> file_;
};

}  // namespace

std::string Keys::chunk(std::uint64_t file, std::uint64_t index) const {
  return fmt::format("{}{}:{}", chunks(), file, index);
}

StoredFile::StoredFile(std::shared_ptr<Connection> connection, Keys its_keys, std::string its_name,
                       std::uint64_t its_number)
    : redis(std::move(connection)), keys(std::move(its_keys)), name(std::move(its_name)), number(its_number) {}

StoredFile::~StoredFile() {
  // If this fails, the next start deletes the chunks.
  if (name.empty() && size > 0) (void)redis->call(delete_beyond(*this, 0));
}

Command StoredFile::entry(const std::string& under_name, std::uint64_t with_size) const {
  return {"HSET", keys.files(), under_name, fmt::format("{} {}", number, with_size)};
}

std::unique_ptr<File> open_stored(std::shared_ptr<StoredFile> file) {
  return std::make_unique<RedisFile>(std::move(file));
}

}  // namespace mendfs::redis
