// The commands about sums, quotas and the trash (command.h). The leader has checked the rights of whoever asks.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/folder_records.h"

namespace mendfs::metaserver {

/// Adds up to `count_max` more names to the sums (CountedNames).
struct CountNames {
  static constexpr CommandTraits kTraits{60, 17, Affects::Files, Announce::Never, Quotas::Ignored, Special::LoadsFirst};
  std::uint32_t count_max = 0;
  template <class V>
  void fields(V& v) {
    v("count_max", count_max);
  }
};

/// Fails with Busy until all names are counted, and with InvalidArgument for a quota below what is used.
struct SetFolder {
  static constexpr CommandTraits kTraits{61, 17, Affects::Retention, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber folder = 0;
  protocol::FolderSettings settings;
  template <class V>
  void fields(V& v) {
    v("folder", folder);
    v("settings", settings);
  }
};

/// These entries go for good. Those that are gone are passed over, and so are directories that still have entries. The
/// reply is the Amount that has gone.
struct DropTrash {
  static constexpr CommandTraits kTraits{
      62, 17, Affects::Files, Announce::Never, Quotas::Ignored, Special::LoadsFirst | Special::LoadsOnMiss};
  std::vector<std::uint64_t> ids;
  std::optional<Shortage> shortage = {};  // it is before their time, and nobody has asked for it
  template <class V>
  void fields(V& v) {
    v("ids", ids);
    v("shortage", shortage);
  }
};

/// Entries get their names back, or one beside it that is free. A directory comes back as a copy, since a kernel may
/// still take the inode for dead. A live directory of its name may take its place (commands/restore.h). No quota
/// refuses this.
struct RestoreTrash {
  static constexpr CommandTraits kTraits{
      63, 17, Affects::Retention, Announce::AtOnce, Quotas::Ignored, Special::LoadsFirst};
  struct Item {
    std::uint64_t id = 0;
    InodeNumber into = 0;
    /// In place of an entry: this directory comes there as an empty copy with that name, and stays where it is.
    InodeNumber live = 0;
    std::string name = {};
    template <class V>
    void fields(V& v) {
      v("id", id);
      v("into", into);
      v.since(18, "live", live);
      v.since(18, "name", name);
    }
  };
  std::vector<Item> items;
  template <class V>
  void fields(V& v) {
    v("items", items);
  }
};
struct RestoreReply {
  struct Item {
    InodeNumber inode = 0;  // 0: the entry is gone
    std::string other_name;
    template <class V>
    void fields(V& v) {
      v("inode", inode);
      v("other_name", other_name);
    }
  };
  std::vector<Item> items;
  protocol::Amount amount;
  template <class V>
  void fields(V& v) {
    v("items", items);
    v("amount", amount);
  }
};

/// The entry takes its name back, and what has the name now goes into the trash.
struct RestoreVersion {
  static constexpr CommandTraits kTraits{64, 17, Affects::Retention, Announce::AtOnce, Quotas::Obeyed, Special::None};
  std::uint64_t id = 0;
  InodeNumber into = 0;
  protocol::Actor by = {};
  std::string client = {};
  // If this is set, a clone of this file of a snapshot gets the name, in place of the entry.
  InodeNumber from = 0;
  std::string name = {};  // since level 18 an entry gets it too, unless it is empty
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("into", into);
    v("by", by);
    v("client", client);
    v("from", from);
    v("name", name);
  }
};

}  // namespace mendfs::metaserver
