#include "gateway/files/collection.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "block/checksum.h"
#include "gateway/files/digest_source.h"
#include "gateway/http/message.h"

namespace mendfs::gateway {
namespace {

constexpr std::uint32_t kCopies = 3;

bool may_be_id(const std::string& text) {
  return text.size() == 2 * sizeof(Digest) && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

Result<void> check_free_name(const std::string& name) {
  MENDFS_TRY_VOID(check_name(name));
  if (name == kKeysFolder || name == kCheckpointsFolder)
    return Error{ErrorCode::InvalidArgument, "the gateway uses the name " + name + " itself; take another one"};
  return {};
}

}  // namespace

std::string in_hex(ByteView bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const std::byte byte : bytes)
    text.append({kDigits[static_cast<unsigned>(byte) >> 4], kDigits[static_cast<unsigned>(byte) & 15]});
  return text;
}

std::string id_of_name(const std::string& name) { return in_hex(sha256(bytes_of(name))); }

Path Collection::path_of(const std::string& name) const {
  Path path = folder_;
  path.push_back(name);
  return path;
}

Task<Result<Path>> Collection::folder_for(Quorum quorum) {
  const Path wanted = quorum == Quorum::One ? folder_ : path_of(kKeysFolder);
  MENDFS_CO_TRY(protocol::Attributes parent, co_await tree_.find(Path()));
  Path path;
  for (const std::string& name : wanted) {
    path.push_back(name);
    const bool is_ours = path.size() >= folder_.size();
    const Quorum its_quorum = path.size() > folder_.size() ? Quorum::Two : Quorum::One;
    const Uploads::Keeping keeping{std::max(kCopies, parent.layout.copy_count), static_cast<std::uint32_t>(its_quorum)};
    Result<protocol::Attributes> folder = co_await tree_.find(path);
    if (folder.code() == ErrorCode::NotFound) {
      Task<Result<protocol::Attributes>> work =
          is_ours ? uploads_.make_folder(path, keeping) : tree_.make_directory(path);
      folder = co_await std::move(work);
      if (folder.code() == ErrorCode::Exists) folder = co_await tree_.find(path);
    }
    if (!folder) co_return folder.error();
    parent = std::move(*folder);
  }
  co_return wanted;
}

Task<Result<Collection::Received>> Collection::receive(std::string name, ByteSource& source, Quorum quorum) {
  if (!name.empty()) MENDFS_CO_TRY_VOID(check_free_name(name));
  MENDFS_CO_TRY(Path folder, co_await folder_for(quorum));
  Tree::Place place;
  if (!name.empty()) {
    MENDFS_CO_TRY(place, co_await tree_.place_for_file(path_of(name)));
  }
  // The file gets its copies as new ones of this folder do, not as those beside it.
  MENDFS_CO_TRY(place.directory, co_await tree_.find_open_directory(std::move(folder)));
  DigestSource digested(tree_.loop(), threads_, source);
  MENDFS_CO_TRY(Draft draft, co_await uploads_.receive(std::move(place), digested));
  co_return Received{std::move(draft), in_hex(digested.digest())};
}

Task<Result<Collection::Added>> Collection::put(std::string name, Received received, Condition condition) {
  MENDFS_CO_TRY_VOID(check_free_name(name));
  MENDFS_CO_TRY(Stored stored, co_await uploads_.put(std::move(received.draft), path_of(name), std::move(condition),
                                                     Versions::Counted));
  Added added;
  added.item = {id_of_name(name), std::move(name), std::move(stored.attributes)};
  added.checksum = std::move(received.checksum);
  added.version = stored.version;
  names_[added.item.id] = added.item.name;
  co_return added;
}

Task<Result<Collection::Added>> Collection::add(std::string name, ByteSource& source, Quorum quorum) {
  MENDFS_CO_TRY_VOID(check_free_name(name));
  MENDFS_CO_TRY(Received received, co_await receive(name, source, quorum));
  co_return co_await put(std::move(name), std::move(received));
}

Task<Result<protocol::Attributes>> Collection::find_named(std::string name) {
  Result<protocol::Attributes> found = co_await tree_.find(path_of(name));
  if (found && !S_ISREG(found->mode)) co_return Error{ErrorCode::NotFound, "there is no such file"};
  co_return found;
}

/// One request at a time lists the whole folder, and spares the others that wait the work.
Task<Result<void>> Collection::learn_names() {
  const Mutex::Lock turn = co_await learning_.lock();
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await tree_.find(folder_));
  if (folder.change == listed_change_) co_return Result<void>{};
  std::unordered_map<std::string, std::string> names;
  for (std::optional<std::uint64_t> after = 0; after;) {
    MENDFS_CO_TRY(Page page, co_await list(*after));
    for (Item& item : page.items) names.emplace(std::move(item.id), std::move(item.name));
    after = page.next;
  }
  names_.swap(names);
  listed_change_ = folder.change;
  co_return Result<void>{};
}

Task<Result<Collection::Item>> Collection::find(std::string id) {
  if (may_be_id(id) && !names_.contains(id)) MENDFS_CO_TRY_VOID(co_await learn_names());
  const auto known = names_.find(id);
  std::string name = known != names_.end() ? known->second : id;
  MENDFS_CO_TRY(protocol::Attributes attributes, co_await find_named(name));
  co_return Item{std::move(id), std::move(name), std::move(attributes)};
}

Task<Result<Collection::Page>> Collection::list(std::uint64_t after) {
  Page page;
  Result<protocol::ReadDirectoryReply> listed = co_await tree_.list(folder_, after, protocol::kDirectoryPageMax);
  if (listed.code() == ErrorCode::NotFound) co_return page;  // nobody has put a file there yet
  if (!listed) co_return listed.error();
  if (!listed->end && !listed->entries.empty()) page.next = listed->entries.back().cookie;
  for (protocol::Dentry& entry : listed->entries) {
    if (!S_ISREG(entry.attributes.mode) || is_draft_name(entry.name)) continue;
    page.items.push_back({id_of_name(entry.name), std::move(entry.name), std::move(entry.attributes)});
  }
  co_return page;
}

}  // namespace mendfs::gateway
