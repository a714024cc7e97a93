// What a caller wants of the entries of a directory.
#pragma once

namespace mendfs::client {

/// With `Names`, their attributes may lack all but inode and type.
enum class ListForm { Names, NamesWithAttributes };

}  // namespace mendfs::client
