// What clients ask the metaserver about extended attributes; as in meta.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "block/inherited_settings.h"
#include "block/types.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

constexpr std::size_t kXattrValueSizeMax = 65536;

// These are not stored. They show or set how a file's bytes are kept (docs/using/copies.md).
constexpr std::string_view kCopiesName = "user.mendfs.copies";
constexpr std::string_view kWriteMinName = "user.mendfs.write_min";
constexpr std::string_view kBlockSizeName = "user.mendfs.block_size";
constexpr std::string_view kStripeSizeName = "user.mendfs.stripe_size";
constexpr std::string_view kWordsName = "user.mendfs.redundancy";

inline bool is_storage_setting(std::string_view name) {
  return name == kCopiesName || name == kWriteMinName || name == kBlockSizeName || name == kStripeSizeName ||
         name == kWordsName || InheritedSettings::name_in(name).has_value();
}

struct Xattr {
  std::string name;
  std::string value;
  bool operator==(const Xattr&) const = default;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("value", value);
  }
};

struct SetXattrRequest {
  static constexpr const char* kMethod = "fs.setxattr";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  InodeNumber inode = 0;
  std::string name;
  std::string value;
  bool create = false;   // XATTR_CREATE: Exists if it is there
  bool replace = false;  // XATTR_REPLACE: NoAttribute if it is not
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("name", name);
    v("value", value);
    v("create", create);
    v("replace", replace);
  }
};
struct RemoveXattrRequest {
  static constexpr const char* kMethod = "fs.removexattr";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  InodeNumber inode = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("name", name);
  }
};
struct XattrReply {
  std::string value;
  template <class V>
  void fields(V& v) {
    v("value", value);
  }
};
struct GetXattrRequest {
  static constexpr const char* kMethod = "fs.getxattr";
  static constexpr bool kMayChange = false;
  using Reply = XattrReply;
  CallHeader call;
  InodeNumber inode = 0;
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("name", name);
  }
};
struct ListXattrReply {
  std::vector<std::string> names;
  template <class V>
  void fields(V& v) {
    v("names", names);
  }
};
struct ListXattrRequest {
  static constexpr const char* kMethod = "fs.listxattr";
  static constexpr bool kMayChange = false;
  using Reply = ListXattrReply;
  CallHeader call;
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
  }
};

}  // namespace mendfs::protocol
