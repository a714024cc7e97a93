// What this client remembers of attributes and names, and what its kernel may therefore remember too.
//
// It is kept true by the metaserver's feed of changes (docs/internals/protocol.md, "Changes"). Every answer says as of
// which log entry it is; it is kept only if nothing known here happened to that inode or name since. What is dropped
// here the front end must drop as well: so the kernel never holds more than this does.
//
// All of it is trusted until a certain time, which the feed moves on. Others wait no longer for this client to hear of
// their changes, so the kernel, too, is given nothing for longer.
//
// The kernel keeps names only of directories that no other client has cached anything of. To take a name from it needs
// the lock of the directory, which whoever is making a name there holds until the metaserver answers. If two kernels
// had names of one directory, each could wait for the other.
//
// A directory all of whose names are here is whole: it also answers for names that do not exist. One that was
// listed is listed again from here, until it changes.
// Pure but for its hooks; loop thread only. Bounded: what was not looked at for longest goes first.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "block/types.h"
#include "client/base/list_form.h"
#include "client/cache/listings.h"
#include "env/loop.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/session.h"

namespace mendfs::client {

class MetaCache {
 public:
  /// Since when and until when the front end may keep something.
  struct Span {
    Time from{};
    Time until{};
  };
  struct Hooks {
    std::function<Time()> now;
    std::function<void(InodeNumber, Span)> forget_attributes;
    std::function<void(InodeNumber parent, const std::string& name, Span)> forget_name;
    /// The front end keeps a name that leads to a directory. It is not told to forget that, since this would take the
    /// name from those who work in the directory, too.
    std::function<void(InodeNumber parent, Span)> outlast_name;
  };
  struct Limits {
    std::size_t entries = 250'000;         // inodes and names, some 200 bytes each
    std::size_t recent = 65'536;           // changes remembered, so that answers overtaken by them are known
    std::size_t listed_bytes = 40u << 20;  // 500,000 names of 24 bytes: the metaserver watches no more
  };

  explicit MetaCache(Hooks hooks) : MetaCache(std::move(hooks), Limits{}) {}
  MetaCache(Hooks hooks, Limits limits) : hooks_(std::move(hooks)), limits_(limits), listings_(limits.listed_bytes) {}

  /// Every change after log entry `index` will be told: answers as of then or later may be kept, and trusted until
  /// that time.
  void begin(std::uint64_t index, Time trusted_until);
  /// Changes may go unheard: drops everything and keeps nothing until begin().
  void reset();
  bool is_kept_true() const { return is_kept_true_; }
  /// Whether the changes of other mounts, at this moment, wait until this mount has heard of them.
  bool hears_changes() const { return is_kept_true_ && hooks_.now() < trusted_until_; }
  /// Something unknown was changed at log entry `index`.
  void forget_before(std::uint64_t index);

  /// A change of this client's own. The kernel, which asked for it, knows what it touched: no hook is called.
  void changed_here(const protocol::Touched& touched, std::uint64_t index);
  /// The changed directories of which other names are still kept.
  std::vector<InodeNumber> changed_elsewhere(const protocol::ChangesRequest::Answer& changes);

  // What answers say, as of a log entry.
  void learn(const protocol::Attributes& attributes, std::uint64_t as_of);
  void learn_name(InodeNumber parent, const std::string& name, InodeNumber inode, std::uint64_t as_of);
  /// A page of a listing that began after `cookie`.
  void learn_page(InodeNumber directory, std::uint64_t cookie, const protocol::ReadDirectoryReply& page,
                  std::uint64_t as_of);
  /// Whether no other client had cached anything of the directory.
  void learn_alone(InodeNumber directory, bool is_alone, std::uint64_t as_of);
  /// It was made at log entry `as_of`, so it is whole.
  void learn_new_directory(InodeNumber directory, std::uint64_t as_of);
  /// The mount knows all that others did to the inode up to there, and is in its audience: see is_unchanged().
  void learn_unchanged(InodeNumber inode, std::uint64_t as_of);
  /// A name was refused because it exists. If it was thought missing, the push that says otherwise is still to come.
  void learn_that_it_exists(InodeNumber parent, const std::string& name);
  /// A name that name_of() gave turned out to lead elsewhere.
  void drop_name(const protocol::NameState& name);

  std::optional<protocol::Attributes> attributes(InodeNumber inode);
  /// The inode of a name; 0 when it does not exist; nothing when that is not known.
  std::optional<InodeNumber> find(InodeNumber parent, const std::string& name);
  /// A page of a listing, as the metaserver would answer it. It may have fewer names. Nothing: that is not known.
  std::optional<protocol::ReadDirectoryReply> find_page(InodeNumber directory, std::uint64_t cookie,
                                                        std::uint32_t count_max, ListForm form);
  /// Whether nobody else has finished a change of the inode since learn_unchanged().
  bool is_unchanged(InodeNumber inode);
  /// The name under which the inode was last seen: the kernel may still come to it by that.
  std::optional<protocol::NameState> name_of(InodeNumber inode) const;

  /// The front end is given these. For how long it may keep them, unless told otherwise: not at all if others have
  /// just changed the inode.
  ///
  /// A kernel that is told to forget attributes ignores those on their way to it (fs/fuse/inode.c,
  /// fuse_change_attributes()), and goes on by an older size. So it keeps none while it may need them, and there is
  /// nothing that it has to be told.
  Duration give(const protocol::Attributes& attributes);
  /// The front end is given attributes in place of all it had, and keeps none of them.
  void give_once(InodeNumber inode);
  /// The front end has written up to there: it takes the file to be as long, at least.
  void extend_given(InodeNumber inode, std::uint64_t end);
  /// The front end has dropped the attributes by itself, as it does with each write.
  void record_dropped(InodeNumber inode);
  /// What the front end keeps of the inode is wrong in a way that only the caller knows of.
  void forget_given(InodeNumber inode);
  /// The same, if it has not dropped the attributes since it was given them.
  void forget_given_unless_dropped(InodeNumber inode);
  /// The same of a name.
  Duration give_name(InodeNumber parent, const std::string& name, InodeNumber inode);
  /// The inode that the front end has under a name that it keeps, and is about to move; 0 if it has just asked for the
  /// name. Nothing: it was told to forget the name, and may still have it.
  std::optional<InodeNumber> kept_name(InodeNumber parent, const std::string& name) const;
  /// As in Filesystem.
  bool was_kept_under_other_name(InodeNumber parent, const std::string& name, InodeNumber inode) const;

  /// Counts a look-up that had to be asked for. True when there were so many in this directory that reading it whole
  /// is cheaper; counting begins anew then.
  bool is_worth_reading(InodeNumber directory);

  /// How often an operation found here what it looked for, or had to ask. Whoever looks says so.
  struct Looks {
    std::uint64_t hits = 0;
    std::uint64_t misses = 0;
  };
  const Looks& looks() const { return looks_; }
  void count_look(bool is_hit) { ++(is_hit ? looks_.hits : looks_.misses); }

  std::size_t size() const { return size_; }

 private:
  struct Name {
    InodeNumber inode = 0;
    std::uint64_t as_of = 0;
    bool is_directory = false;
    Span given{};                 // to the front end
    bool is_asked_again = false;  // since then, and it was to keep the answer no more
  };
  struct Directory {
    std::unordered_map<std::string, Name> names;
    bool is_whole = false;
    bool is_alone = false;                      // no other client has cached anything of it
    bool is_used = false;                       // since others last changed it
    Time given_until{};                         // one of its names
    std::optional<std::uint64_t> listed_up_to;  // the cookie that a listing from the start has come to
    std::size_t asked = 0;                      // look-ups since it was last read
  };
  /// What the front end keeps.
  struct Given {
    Span span;
    std::uint64_t as_of = 0;
    std::uint64_t change = 0;
    std::uint64_t size = 0;  // how long it takes the file to be
    bool is_dropped = false;
  };
  struct Node {
    std::optional<protocol::Attributes> attributes;
    std::uint64_t as_of = 0;
    std::uint64_t unchanged_since = 0;  // 0: that is not known
    std::optional<Given> given;
    Time may_keep_from{};  // kOnceGiven: some time after it is next given any
    std::unique_ptr<Directory> directory;
    InodeNumber parent = 0;  // 0: no name is known
    std::string name;
    std::list<InodeNumber>::iterator place;
  };

  struct Moved {
    Span span{};
    InodeNumber inode = 0;  // to which the front end thinks that the name leads; 0: that is not known
  };

  static std::uint64_t key_of(InodeNumber inode);
  static std::uint64_t key_of(InodeNumber parent, const std::string& name);
  static std::uint64_t key_of_names(InodeNumber directory);
  void look_at_time();
  Duration time_left() const;
  void take_name(InodeNumber parent, const std::string& name, Name& known);
  bool still_has_names(InodeNumber inode);
  Moved moved_by(const protocol::Touched& touched);
  void take_over(const protocol::NameState& name, const Moved& moved);
  bool store(const protocol::Attributes& attributes, std::uint64_t as_of);
  void outdated(InodeNumber inode, Node& known);
  void forget_given(InodeNumber inode, Node& known);
  void note(std::uint64_t key, std::uint64_t index);
  /// Whether an answer as of then knows of all that happened here to what the key stands for.
  bool is_fresh(std::uint64_t key, std::uint64_t as_of) const;

  Node* find_node(InodeNumber inode);
  const Node* find_node(InodeNumber inode) const;
  Node& node(InodeNumber inode);
  Directory& directory(InodeNumber inode);
  /// Whether so many names cannot be here with their inodes.
  bool are_too_many(std::size_t names) const { return names > limits_.entries / 2; }
  void forget_snapshots(std::uint64_t index);
  void lose_name(const protocol::NameState& name);
  void erase_name(InodeNumber parent, Directory& directory, const std::string& name);
  void erase_node(InodeNumber inode);
  void tell_and_erase(InodeNumber inode);
  void make_room();

  Hooks hooks_;
  Limits limits_;
  bool is_kept_true_ = false;
  bool has_snapshots_ = false;  // perhaps
  Time trusted_until_{};
  std::unordered_map<InodeNumber, Node> nodes_;
  std::list<InodeNumber> by_use_;  // latest first
  std::size_t size_ = 0;
  Listings listings_;
  Looks looks_;
  /// Names that the front end was told to forget, and until when it may have them, unless it asks anew.
  std::map<std::pair<InodeNumber, std::string>, Time> leaving_;
  /// The name of each inode that was last taken from the front end, and until when a call may still go by it.
  struct Taken {
    std::uint64_t key = 0;
    Time until{};
  };
  std::unordered_map<InodeNumber, Taken> taken_;

  // The last change of each inode and name that changed lately; of all others, it was not after floor_.
  std::unordered_map<std::uint64_t, std::uint64_t> changed_at_;
  std::deque<std::pair<std::uint64_t, std::uint64_t>> changes_;
  std::uint64_t floor_ = 0;
};

}  // namespace mendfs::client
