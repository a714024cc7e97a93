// Answers fs.see and fs.compare (protocol/meta/compare.h). Loop thread only.
#pragma once

#include "env/loop.h"
#include "env/task.h"
#include "metaserver/namespace/namespace.h"
#include "protocol/meta/compare.h"

namespace mendfs::metaserver {

Task<Result<protocol::SeeRequest::Answer>> see_file(Namespace& names, protocol::SeeRequest request);
Task<Result<protocol::CompareRequest::Answer>> compare_folders(Loop& loop, Namespace& names,
                                                               protocol::CompareRequest request);

}  // namespace mendfs::metaserver
