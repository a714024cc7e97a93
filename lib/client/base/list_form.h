// What a caller wants of the entries of a directory.
#pragma once

namespace mendfs::client {

/// With `Names`, their attributes may lack all but inode and type. `Fresh` is with attributes, and never from the
/// cache, which may not have heard of a change that is still under way.
enum class ListForm { Names, NamesWithAttributes, Fresh };

}  // namespace mendfs::client
