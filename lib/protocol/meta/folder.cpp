#include "protocol/meta/folder.h"

#include <utility>

namespace mendfs::protocol {

const char* to_string(TrashReason reason) {
  switch (reason) {
    case TrashReason::Deleted:
      return "deleted";
    case TrashReason::Replaced:
      return "replaced";
    case TrashReason::Truncated:
      return "truncated";
    case TrashReason::Snapshot:
      return "snapshot";
    case TrashReason::Orphaned:
      break;
  }
  return "orphaned";
}

std::string pack_answer(const Result<FolderReply>& reply) {
  MetaReply answer;
  answer.code = reply.code();
  if (reply.ok())
    answer.body = pack(*reply);
  else
    answer.message = reply.error().message.substr(0, kFolderReplySizeMax);
  return pack(answer);
}

Result<FolderReply> unpack_answer(std::string_view packed) {
  MENDFS_TRY(MetaReply answer, unpack<MetaReply>(packed));
  use_level(answer.level);
  if (answer.code != ErrorCode::Ok) return Error{answer.code, std::move(answer.message)};
  return unpack<FolderReply>(answer.body);
}

}  // namespace mendfs::protocol
