#include "gateway/s3/store/listing.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/files/account.h"
#include "gateway/s3/store/side_by_side.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/keys.h"
#include "protocol/meta/common_folders.h"

namespace mendfs::gateway::s3 {
namespace {

/// A walk through cached folders never waits, so it yields to the loop after this many.
constexpr std::size_t kFoldersPerTurn = 256;

/// A candidate is a name that was there when its folder was read.
struct Candidate {
  std::string key;
  bool is_prefix = false;
  InodeNumber folder = 0;  // of an object
  std::string name;        // in that folder
  protocol::CommonFolders around;
};

/// Goes through the tree depth first. With "/" behind the names of folders, that is the order of the keys.
class KeyWalk {
 public:
  KeyWalk(Tree& tree, SortedFolders& folders, const ListQuery& query, SortedFolders::Moment begun)
      : tree_(tree), folders_(folders), query_(query), begun_(begun) {}

  /// Goes to the deepest folder that the prefix names. That may be an object itself.
  Task<Result<std::optional<Candidate>>> begin() {
    const std::string key = query_.prefix.substr(0, query_.prefix.rfind('/') + 1);
    Path path(1, query_.bucket);
    if (!key.empty()) {
      Result<Key> named = key_of(query_.bucket, key);
      if (!named) co_return std::optional<Candidate>();
      path = std::move(named->path);
    }
    Path whole = path;
    std::string name = std::move(path.back());
    path.pop_back();
    const Result<protocol::Attributes> above = co_await tree_.find(path);
    if (above ? !S_ISDIR(above->mode) : is_gone(above.code())) co_return std::optional<Candidate>();
    if (!above) co_return above.error();
    // The tree knows whose modes count on the way there.
    const Result<protocol::Attributes> reached = co_await tree_.find(std::move(whole));
    if (!reached && !is_gone(reached.code())) co_return reached.error();
    if (!reached) co_return std::optional<Candidate>();
    MENDFS_CO_TRY(const protocol::CommonFolders around, co_await common_folders_on(std::move(path)));
    co_return co_await enter(above->inode, around, std::move(name), key);
  }

  /// Returns nothing at the end of the walk.
  Task<Result<std::optional<Candidate>>> next() {
    while (!levels_.empty()) {
      Level& level = levels_.back();
      std::optional<Candidate> found(std::in_place);
      if (level.next != level.names->end()) found->key = level.key + *level.next;
      if (level.next == level.names->end() || !found->key.starts_with(query_.prefix)) {
        levels_.pop_back();
        continue;
      }
      if (std::optional<std::string> common = common_prefix(found->key, query_.prefix, query_.delimiter)) {
        const std::string shared = common->substr(level.key.size());
        level.next = std::partition_point(level.next, level.names->end(),
                                          [&](const std::string& name) { return name.starts_with(shared); });
        found->key = std::move(*common);
        found->is_prefix = true;
      } else {
        found->folder = level.inode;
        found->around = level.common;
        found->name = as_names(*level.next++);
      }
      if (found->key.size() > kServedKeySizeMax)
        co_return fault(kKeyTooLong, "a path of more than 4096 bytes cannot be listed: " + found->key);
      if (found->name.ends_with('/')) {
        found->name.pop_back();
        MENDFS_CO_TRY(found, co_await enter(found->folder, found->around, found->name, found->key));
      }
      if (found && found->key > query_.after) co_return found;
    }
    co_return std::optional<Candidate>();
  }

 private:
  struct Level {
    InodeNumber inode = 0;
    std::string key;  // of the folder: empty, or with "/" at its end
    std::shared_ptr<const SortedFolders::Names> names;
    SortedFolders::Names::const_iterator next;
    protocol::CommonFolders common;
  };

  /// Common folders hide nothing from users.
  bool is_visitor() const { return tree_.account() && tree_.account()->grant.is_visitor; }

  Task<Result<protocol::CommonFolders>> common_folders_on(Path path) {
    protocol::CommonFolders common;
    if (!is_visitor()) co_return common;
    MENDFS_CO_TRY(protocol::Attributes folder, co_await tree_.find(Path()));
    for (const std::string& name : path) {
      MENDFS_CO_TRY(folder, co_await tree_.in_time(tree_.filesystem().lookup(folder.inode, name)));
      common.enter(folder);
    }
    co_return common;
  }

  /// Descends into a folder. Returns the folder itself if it is an object of the listing.
  Task<Result<std::optional<Candidate>>> enter(InodeNumber above, protocol::CommonFolders around, std::string name,
                                               std::string key) {
    if (++entered_ % kFoldersPerTurn == 0) co_await turn_for_long(tree_.loop());
    std::optional<Candidate> itself;
    const Result<protocol::Attributes> folder = co_await tree_.in_time(tree_.filesystem().lookup(above, name));
    if (folder ? !S_ISDIR(folder->mode) : is_gone(folder.code())) co_return itself;
    if (!folder) co_return folder.error();
    if (!around.check_shared(*folder)) co_return itself;
    const Result<void> allowed = co_await tree_.check(*folder, kMayRead | kMaySearch);
    if (allowed.code() == ErrorCode::AccessDenied)
      co_return fault(kAccessDenied, "the user may not read the folder " + query_.bucket + "/" + key);
    if (!allowed) co_return allowed.error();
    Result<std::shared_ptr<const SortedFolders::Names>> names = co_await folders_.names_of(*folder, begun_);
    if (is_gone(names.code())) co_return itself;
    if (!names) co_return names.error();
    levels_.push_back({folder->inode, key, *names, first_in(**names, key), around});
    if (is_visitor()) levels_.back().common.enter(*folder);
    if (!key.empty() && has_record(*folder) && key.starts_with(query_.prefix) && key > query_.after)
      itself = Candidate{std::move(key), false, above, std::move(name), around};
    co_return itself;
  }

  /// Returns the first name that can lead to a key of the page.
  SortedFolders::Names::const_iterator first_in(const SortedFolders::Names& names, const std::string& key) const {
    const std::string& bound = std::max(query_.prefix, query_.after);
    if (!bound.starts_with(key)) return bound < key ? names.begin() : names.end();
    const std::size_t slash = std::min(bound.find('/', key.size()), bound.size());
    return std::lower_bound(names.begin(), names.end(), bound.substr(key.size(), slash + 1 - key.size()));
  }

  Tree& tree_;
  SortedFolders& folders_;
  const ListQuery& query_;
  const SortedFolders::Moment begun_;
  std::vector<Level> levels_;
  std::size_t entered_ = 0;
};

/// Describes the candidate as it is now. Returns nothing if it is gone.
Task<Result<std::optional<Listed>>> describe(Tree* tree, Records* records, Candidate candidate) {
  std::optional<Listed> listed(std::in_place);
  listed->key = std::move(candidate.key);
  listed->is_prefix = candidate.is_prefix;
  if (candidate.is_prefix) co_return listed;
  const Result<protocol::Attributes> found =
      co_await tree->in_time(tree->filesystem().lookup(candidate.folder, candidate.name));
  if (!found && !is_gone(found.code())) co_return found.error();
  const bool is_folder = listed->key.ends_with('/');
  if (!found || (is_folder ? !S_ISDIR(found->mode) : !S_ISREG(found->mode))) co_return std::optional<Listed>();
  if (!candidate.around.check_shared(*found)) co_return std::optional<Listed>();
  MENDFS_CO_TRY(listed, co_await describe_object(*tree, *records, std::move(listed->key), *found));
  co_return listed;
}

}  // namespace

Task<Result<Listed>> describe_object(Tree& tree, Records& records, std::string key, protocol::Attributes attributes) {
  // An MD5 gives away something about the bytes, so only a user who may read them sees it.
  const Result<void> readable = co_await tree.check(attributes, kMayRead);
  if (!readable && readable.code() != ErrorCode::AccessDenied) co_return readable.error();
  Record record;
  record.etag = content_of(attributes);
  if (readable) {
    MENDFS_CO_TRY(record, co_await records.of(attributes));
  }
  Listed listed;
  listed.key = std::move(key);
  listed.size = S_ISDIR(attributes.mode) ? 0 : attributes.size;
  listed.mtime = attributes.mtime;
  listed.etag = record.quoted_etag();
  listed.version_id = content_of(attributes);
  co_return listed;
}

std::optional<std::string> common_prefix(const std::string& key, const std::string& prefix,
                                         const std::string& delimiter) {
  const std::size_t at = delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
  if (at == std::string::npos) return std::nullopt;
  return key.substr(0, at + delimiter.size());
}

Task<Result<ListPage>> list_page(Tree& tree, SortedFolders& folders, Records& records, ListQuery query) {
  ListPage page;
  if (query.count_max == 0) co_return page;
  const std::string listing = fmt::format("{}/{}?{}&{}&", to_string(tree.home()), query.bucket,
                                          encode_percent(query.prefix), encode_percent(query.delimiter));
  const SortedFolders::Moment begun = query.goes_on ? folders.resume(listing + query.after) : folders.now();
  KeyWalk walk(tree, folders, query, begun);
  MENDFS_CO_TRY(std::optional<Candidate> next, co_await walk.begin());
  if (!next) {
    MENDFS_CO_TRY(next, co_await walk.next());
  }
  while (next && page.entries.size() < query.count_max) {
    std::vector<Task<Result<std::optional<Listed>>>> questions;
    while (next && page.entries.size() + questions.size() < query.count_max) {
      questions.push_back(describe(&tree, &records, std::move(*next)));
      MENDFS_CO_TRY(next, co_await walk.next());
    }
    std::vector<Result<std::optional<Listed>>> answers = co_await side_by_side(tree.loop(), std::move(questions));
    for (Result<std::optional<Listed>>& answer : answers) {
      MENDFS_CO_TRY(std::optional<Listed> listed, std::move(answer));
      if (listed) page.entries.push_back(std::move(*listed));
    }
  }
  page.is_truncated = next.has_value();
  if (page.is_truncated) folders.pause(listing + page.entries.back().key, begun);
  co_return page;
}

}  // namespace mendfs::gateway::s3
