#include "metaserver/api/name_methods.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <utility>

#include "answers/files.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/health/hosts.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

using rpc::Value;

namespace {

const char* type_of(std::uint32_t mode) {
  switch (mode & S_IFMT) {
    case S_IFREG:
      return "file";
    case S_IFDIR:
      return "directory";
    case S_IFLNK:
      return "symlink";
    case S_IFIFO:
      return "fifo";
    case S_IFSOCK:
      return "socket";
    case S_IFCHR:
      return "character device";
    case S_IFBLK:
      return "block device";
    default:
      return "unknown";
  }
}

answers::FileStat describe(const protocol::Attributes& attributes) {
  answers::FileStat out;
  out.inode = attributes.inode;
  out.type = type_of(attributes.mode);
  out.mode = fmt::format("{:04o}", attributes.mode & 07777);
  out.links = attributes.link_count;
  out.uid = attributes.uid;
  out.gid = attributes.gid;
  out.size = attributes.size;
  out.atime_ns = attributes.atime;
  out.mtime_ns = attributes.mtime;
  out.ctime_ns = attributes.ctime;
  return out;
}

}  // namespace

void NameMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  add("ns.stat", "S:s,S:6",
      "ns.stat(path): what stat(2) would say of an absolute path; symlinks are not followed. Integers beyond 31 bits "
      "are "
      "decimal strings. Example: ns.stat('/docs/a.txt') -> {'inode': '1099511627777', 'type': 'file', 'size': 12, ...}",
      &NameMethods::stat);
  add("ns.list", "A:s,A:6,A:si,A:6i,A:ss,A:6s",
      "ns.list(path [, cookie]): names and attributes in a directory, at most 1024 at once; to go on, give the last "
      "entry's "
      "cookie. Names that are not clean text come as base64. Example: ns.list('/') -> [{'name': 'docs', 'cookie': "
      "'77', ...}]",
      &NameMethods::list);
  add("ns.locate", "S:s,S:6",
      "ns.locate(path): where a file's blocks are: block i is on the servers holders[(start + i / stripe_blocks) mod "
      "slot_count], the "
      "primary first. Dataservers know the file by its data_number. Blocks that it has never written come from the "
      "first of its `layers` that has them. Example: ns.locate('/a') -> {'inode': ..., "
      "'data_number': ..., 'start': 3, 'slot_count': 5, 'block_size': 512, 'holders': [[0, 1], [1, 2], ...], "
      "'addresses': ['127.0.0.1:2222', ...], ...}",
      &NameMethods::locate);
  add("ns.readlink", "s:s,6:s,s:6,6:6",
      "ns.readlink(path): the target of a symlink. Example: ns.readlink('/link') -> 'docs/a.txt'",
      &NameMethods::read_link);
}

Task<Result<protocol::Attributes>> NameMethods::resolve(Parameters parameters) {
  MENDFS_CO_TRY(const std::string path, rpc::as_text(parameters, 0, "path"));
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading_.names.cluster());
  if (!cluster) co_return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  for (;;) {
    const auto read = [&] { return leading_.names.resolve(path); };
    Result<protocol::Attributes> found = co_await leading_.names.without_blocking(read);
    if (!found.ok() || !delegations_.is_owed(*found, {})) co_return found;
    std::vector<InodeNumber> owed{found->inode};
    MENDFS_CO_TRY_VOID(co_await delegations_.until_reported(std::move(owed), {}));
  }
}

Task<Result<Value>> NameMethods::stat(Parameters parameters) {
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await resolve(parameters));
  co_return rpc::to_value(describe(attributes));
}

Task<Result<Value>> NameMethods::list(Parameters parameters) {
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await resolve(parameters));
  std::uint64_t cookie = 0;
  if (parameters.size() > 1) {
    MENDFS_CO_TRY(cookie, rpc::as_integer(parameters, 1, "cookie"));
  }
  const auto read = [&] {
    return leading_.names.read_directory(attributes.inode, cookie, protocol::kDirectoryPageMax);
  };
  MENDFS_CO_TRY(NamesRead page, co_await leading_.names.without_blocking(read));
  while (page.entries.empty() && !page.end) {
    cookie = page.next;
    co_await turn_for_long(leading_.loop);
    MENDFS_CO_TRY(page, co_await leading_.names.without_blocking(read));
  }
  std::vector<InodeNumber> owed;
  for (const protocol::Dentry& entry : page.entries)
    if (delegations_.is_owed(entry.attributes, {})) owed.push_back(entry.attributes.inode);
  if (!owed.empty()) {
    MENDFS_CO_TRY_VOID(co_await delegations_.until_reported(std::move(owed), {}));
    MENDFS_CO_TRY(page, co_await leading_.names.without_blocking(read));
  }
  std::vector<answers::FolderEntry> entries;
  entries.reserve(page.entries.size());
  for (const protocol::Dentry& entry : page.entries)
    entries.push_back({entry.name, entry.cookie, describe(entry.attributes)});
  co_return rpc::to_value(entries);
}

Task<Result<Value>> NameMethods::locate(Parameters parameters) {
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await resolve(parameters));
  if (!S_ISREG(attributes.mode)) co_return Error{ErrorCode::InvalidArgument, "only files have blocks"};
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const Layout& layout = attributes.layout;
  answers::FileLocation out;
  out.stat = describe(attributes);
  out.data_number = attributes.data();
  MENDFS_CO_TRY(const std::vector<std::uint64_t> references, leading_.names.layer_references(attributes.inode));
  for (std::size_t i = 0; i < std::min(attributes.below.size(), references.size()); ++i) {
    const Layer& layer = attributes.below[i];
    out.layers.push_back({layer.number, std::min(layer.limit, kFileSizeMax), references[i], layer.cuts.number()});
  }
  out.layout = layout;
  out.cuts = attributes.cuts.cuts();
  out.cluster = to_string(ring->cluster.cluster);
  out.addresses = ring->cluster.addresses;
  out.hosts = host_names(*ring);
  out.host_count = count_named(out.hosts);
  for (const Range range : all_ranges(layout)) {
    const HolderList* const list = ring->lists->find(range);
    if (list == nullptr)
      co_return Error{ErrorCode::StaleHandle, "the file was deleted or moved a moment ago: ask again"};
    out.holders.push_back(list->slots());
  }
  co_return rpc::to_value(out);
}

Task<Result<Value>> NameMethods::read_link(Parameters parameters) {
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await resolve(parameters));
  MENDFS_CO_TRY(const std::string target, leading_.names.read_link(attributes.inode));
  co_return rpc::text_or_bytes(target);
}

}  // namespace mendfs::metaserver
