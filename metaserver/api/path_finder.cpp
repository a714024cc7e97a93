#include "metaserver/api/path_finder.h"

#include <chrono>
#include <utility>

#include "metaserver/namespace/tree_walk.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kInodesMax = 1000;
constexpr std::size_t kKnownMax = 10'000;
/// A larger tree keeps some of its names to itself.
constexpr auto kSearchMax = std::chrono::milliseconds(1500);
/// Deleted files are asked for again and again.
constexpr auto kMissingFor = std::chrono::minutes(1);

}  // namespace

void PathFinder::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "ns.paths",
               .signature = "S:A",
               .help =
                   "ns.paths(numbers): a path of each file that was found within 1.5 s, by its inode or data "
                   "number, for at most 1000. Example: ns.paths(['1099511627777']) -> {'1099511627777': '/docs/a.txt'}",
               .handler = [this](std::vector<rpc::Value> parameters) { return paths(std::move(parameters)); }});
}

bool PathFinder::is_right(InodeNumber inode, const std::string& path) {
  const Result<protocol::Attributes> found = leading_.names.resolve(path);
  return found.ok() && found->inode == inode;
}

Task<Result<rpc::Value>> PathFinder::paths(std::vector<rpc::Value> parameters) {
  const rpc::Array* asked = parameters.size() == 1 ? parameters[0].get<rpc::Array>() : nullptr;
  if (asked == nullptr || asked->size() > kInodesMax)
    co_return Error{ErrorCode::InvalidArgument, "ns.paths takes a list of at most 1000 inodes"};
  std::set<InodeNumber> numbers;
  for (std::size_t i = 0; i < asked->size(); ++i) {
    MENDFS_CO_TRY(const std::uint64_t number, rpc::as_integer(*asked, i, "inode"));
    numbers.insert(number);
  }
  const std::map<InodeNumber, std::string> found = co_await find(std::move(numbers));
  rpc::Struct told;
  for (const auto& [number, path] : found) told[std::to_string(number)] = rpc::text_or_bytes(path);
  co_return rpc::Value(std::move(told));
}

Task<std::map<InodeNumber, std::string>> PathFinder::find(std::set<InodeNumber> numbers) {
  const Mutex::Lock turn = co_await turn_.lock();
  std::set<InodeNumber> wanted;
  for (const InodeNumber number : numbers) {
    const InodeNumber inode = inode_of(number);
    // A directory knows its way to the root.
    if (const Result<std::string> path = leading_.names.path_of(inode);
        path.ok() && !path->empty() && is_right(inode, *path))
      known_[inode] = *path;
    const auto known = known_.find(inode);
    const auto missing = missing_.find(inode);
    const bool is_missing = missing != missing_.end() && leading_.loop.now() < missing->second + kMissingFor;
    if (!is_missing && (known == known_.end() || !is_right(inode, known->second))) wanted.insert(inode);
  }
  co_await search(wanted);
  std::map<InodeNumber, std::string> found;
  for (const InodeNumber number : numbers) {
    const auto known = known_.find(inode_of(number));
    if (known != known_.end()) found[number] = known->second;
  }
  co_return found;
}

InodeNumber PathFinder::inode_of(InodeNumber number) const {
  const auto moved = moved_.find(number);
  return moved == moved_.end() ? number : moved->second;
}

Task<void> PathFinder::search(std::set<InodeNumber> wanted) {
  for (const InodeNumber inode : wanted) known_.erase(inode);
  if (known_.size() > kKnownMax) known_.clear();
  if (missing_.size() > kKnownMax) missing_.clear();
  if (moved_.size() > kKnownMax) moved_.clear();
  const Time end = leading_.loop.now() + kSearchMax;
  TreeWalk walk(leading_.names);
  while (!wanted.empty() && !walk.is_done() && leading_.loop.now() < end) {
    co_await walk.load();
    Result<std::vector<TreeWalk::Entry>> found = walk.next();
    if (found.ok())
      for (TreeWalk::Entry& entry : *found) {
        const InodeNumber inode = entry.attributes.inode;
        const protocol::FileRef file = protocol::ref_of(entry.attributes);
        bool is_wanted = wanted.erase(inode) > 0;
        for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
          if (wanted.erase(file.number_of(layer)) == 0) continue;
          moved_[file.number_of(layer)] = inode;
          is_wanted = true;
        }
        if (is_wanted) known_[inode] = std::move(entry.path);
      }
    co_await sleep_for(leading_.loop, Duration(0));
  }
  for (const InodeNumber inode : wanted) missing_[inode] = leading_.loop.now();
}

}  // namespace mendfs::metaserver
