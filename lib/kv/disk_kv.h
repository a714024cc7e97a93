// Which key-value store the servers and the benchmarks use. This is the one place that chooses it.
//
// Another one implements all of env/kv.h, in this folder. Its options need the `spare_bytes` that dataservers set.
// CMakeLists.txt, scripts/packages and scripts/lint name its library.
#pragma once

#include "kv/rocks_kv.h"

namespace mendfs {

/// The constructor takes a directory, a loop and, if wanted, options.
using DiskKvFactory = RocksKvFactory;
using DiskKvOptions = RocksOptions;

}  // namespace mendfs
