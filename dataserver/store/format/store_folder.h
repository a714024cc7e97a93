// A store's folder, as a program sees it that does not open the store. Its dataserver may run meanwhile.
#pragma once

#include <functional>
#include <string>

#include "dataserver/store/format/superblock.h"

namespace mendfs::store {

/// The same as load_superblock(). `read` returns a file of the folder, by its name and up to a size.
Result<Superblock> read_superblock(const std::function<Result<std::string>(const char*, std::size_t)>& read);

/// An empty file of this name lets a store that has left its filesystem be emptied, once it has handed over all its
/// blocks. The name is good for one store only.
inline std::string renewal_name(const Generation& generation) { return "renew-" + to_string(generation); }

}  // namespace mendfs::store
