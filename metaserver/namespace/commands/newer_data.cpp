// What is taken from the dataservers after a return to older metadata.
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

Body apply_body(Context& context, const DropDeleted& command) {
  protocol::RemoveRequest request;
  request.parent = command.parent;
  request.name = command.name;
  return apply_body(context, request);
}

Body apply_body(Context& context, const TakeData& command) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, command.inode));
  if (!record.is_file()) return Error{ErrorCode::InvalidArgument, "only files have data"};
  if (command.size > kFileSizeMax) return Error{ErrorCode::FileTooBig, "files end below 2^63"};
  protocol::Attributes& attributes = record.attributes;
  // One dataserver may know more than the others.
  if (attributes.cuts.merge(command.cuts)) context.queues.add(context.state, keys::kCutTag, command.inode);
  attributes.mode = (attributes.mode & ~protocol::kSizeIsOwed) | protocol::kMayHaveHoles;
  attributes.size = command.size;
  touch_content(context, record);
  store_inode(context.state, record);
  return done();
}

}  // namespace mendfs::metaserver
