#include "tests/sim/raft/group/log_damage.h"

#include <algorithm>

#include "metaserver/log/log_format.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/raft/member_file.h"

namespace mendfs::sim {
namespace {

raft::Index saved_through(SimProcess& process) {
  const Result<std::unique_ptr<Kv>> kv = process.kv().open("state");
  metaserver::Namespace names(*kv.value());
  const Result<void> loaded = names.load();
  MENDFS_ASSERT(loaded.ok());
  const Result<raft::MemberFile> file = raft::decode_member_file(process.disk().content("member").value());
  return std::max(names.applied_index(), file.value().base.last.index);
}

}  // namespace

std::optional<raft::Index> cut_log(SimProcess& process, raft::Index last, SimRandom& random) {
  std::string name;
  for (const std::string& file : process.disk().file_names())
    if (file.starts_with("log/segment-")) name = file;
  if (name.empty()) return std::nullopt;
  std::string content = process.disk().content(name).value();
  const metaserver::LogSegmentHeader header = metaserver::decode_log_segment_header(bytes_of(content)).value();
  const raft::Index least = std::max(saved_through(process), header.first - 1);
  if (least >= last) return std::nullopt;
  const raft::Index left = least + random.below(last - least);
  std::size_t end = metaserver::kLogHeaderSize;
  for (raft::Index index = header.first; index <= left; ++index)
    end += metaserver::log_frame_span(
        metaserver::decode_log_frame(bytes_of(content).subspan(end), header.salt).value().size);
  std::fill(content.begin() + static_cast<std::ptrdiff_t>(end), content.end(), '\0');
  process.disk().put(name, content);
  return left;
}

}  // namespace mendfs::sim
