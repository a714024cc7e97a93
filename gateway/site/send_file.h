// Answers to a GET that go out in pieces: a file, whole or a range of it, or only that it has not changed; a long list.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "gateway/files/tree.h"
#include "gateway/http/exchange.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

/// `file_name`: under which a browser saves it. What users store never runs as a part of our pages.
Answer send_file(Exchange& exchange, Tree& tree, OpenFile file, std::string file_name);

/// ETag and Last-Modified.
std::vector<Field> validator_fields(const Validators& validators, WallTime now);

/// All that the source has, which is JSON.
Answer send_json(Exchange& exchange, ByteSource& source);

}  // namespace mendfs::gateway
