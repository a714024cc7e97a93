#include "gateway/compat/text_protocol.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/http/text_source.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kReadSizeMax = 1024;  // answers have no more

constexpr const char* kNotFound = "FILE_NOT_FOUND";
constexpr const char* kLocked = "FILE_LOCKED_ERROR";
constexpr const char* kNotCopied = "COPY_ERROR";

}  // namespace

std::optional<TextRequest> parse_text_request(std::string_view request) {
  TextRequest parsed;
  const std::size_t first = std::min(request.find(':'), request.size());
  parsed.verb = request.substr(0, first);
  request.remove_prefix(std::min(first + 1, request.size()));
  if (parsed.verb == "WRITE_FILE") {
    const std::size_t second = request.find(':');
    if (second == std::string_view::npos) return std::nullopt;
    parsed.text = request.substr(second + 1);
    request = request.substr(0, second);
  }
  parsed.name = request;
  return parsed;
}

Task<std::optional<std::string>> MasterPort::answer(std::string request, Address own) {
  const std::optional<TextRequest> parsed = parse_text_request(request);
  if (!parsed || parsed->verb != "FIND_PRIMARY_SERVER") co_return std::nullopt;
  for (std::uint32_t slot = 0; slot < chunk_ports_.size(); ++slot) {
    const Result<rpc::Value> server = co_await backend_.cluster.ask(slot, "node.identity");
    if (!server) continue;
    co_return fmt::format("PRIMARY_SERVER_INFO:{},{}", own.host, chunk_ports_[slot]);
  }
  co_return "PRIMARY_SERVER_INFO:No primary server selected yet.";
}

Task<std::optional<std::string>> ChunkPort::answer(std::string request, Address) {
  std::optional<TextRequest> parsed = parse_text_request(request);
  if (!parsed || !check_name(parsed->name)) co_return std::nullopt;
  auto& [verb, name, text] = *parsed;
  const bool is_new = verb == "CREATE_FILE";
  const bool is_write = verb == "WRITE_FILE";
  const bool is_read = verb == "READ_FILE";
  if (!is_new && !is_write && !is_read && verb != "DELETE_FILE") co_return std::nullopt;
  std::optional<std::string> refusal = co_await refuse(name, is_read ? Use::Read : Use::Change);
  if (refusal && !(is_new && *refusal == kNotFound)) co_return refusal;
  if (request.size() > kRequestSizeMax) co_return kNotCopied;
  if (is_new) co_return co_await write(std::move(name), "", "FILE_CREATED");
  if (is_write) co_return co_await write(std::move(name), std::move(text), "FILE_WRITTEN");
  if (is_read) co_return co_await read(std::move(name));
  co_return co_await remove(std::move(name));
}

Task<std::optional<std::string>> ChunkPort::refuse(std::string name, Use use) {
  const Result<protocol::Attributes> found = co_await backend_.tree.find(backend_.files.path_of(name));
  if (!found && found.code() != ErrorCode::NotFound) co_return kNotCopied;
  if (!found || !S_ISREG(found->mode)) co_return kNotFound;
  protocol::FileLock lock;
  lock.type = use == Use::Read ? protocol::LockType::Shared : protocol::LockType::Exclusive;
  for (const protocol::LockKind kind : {protocol::LockKind::Posix, protocol::LockKind::Flock}) {
    lock.owner.kind = kind;
    const Result<std::optional<protocol::FileLock>> held =
        co_await backend_.tree.in_time(backend_.tree.filesystem().test_lock(found->inode, lock));
    if (!held) co_return kNotCopied;
    if (*held) co_return kLocked;
  }
  co_return std::nullopt;
}

Task<std::string> ChunkPort::write(std::string name, std::string text, const char* done) {
  TextSource content(std::move(text));
  const Result<Collection::Added> added = co_await backend_.files.add(std::move(name), content, Quorum::One);
  co_return added ? done : kNotCopied;
}

Task<std::string> ChunkPort::read(std::string name) {
  const Result<OpenFile> file = co_await backend_.tree.open(backend_.files.path_of(name));
  if (!file) co_return file.code() == ErrorCode::NotFound ? kNotFound : kNotCopied;
  const Result<Buffer> content = co_await backend_.tree.read(&*file, 0, kReadSizeMax);
  if (!content) co_return kNotCopied;
  co_return fmt::format("FILE_CONTENT:{}", text_of(content->view()));
}

Task<std::string> ChunkPort::remove(std::string name) {
  const Result<void> removed = co_await backend_.tree.remove(backend_.files.path_of(name), Condition());
  if (removed.code() == ErrorCode::NotFound) co_return kNotFound;
  co_return removed ? "FILE_DELETED" : kNotCopied;
}

}  // namespace mendfs::gateway
