// What a FolderRequest is about, and what its user may see and do there. A path stands for all that has had it: the
// folder that is there now, and those of the same path in the trash. But the request's top stands for itself alone: a
// former folder of its name may have been the home of another user. Loop thread only.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/namespace.h"
#include "protocol/meta/folder.h"

namespace mendfs::metaserver {

class Subject {
 public:
  /// Fails with AccessDenied if the user cannot reach the path. A path at which nothing exists is no error.
  static Result<Subject> of(Namespace& names, const protocol::FolderRequest& request);

  Namespace& names() const { return *names_; }
  const protocol::FolderRequest& request() const { return request_; }
  const protocol::User& user() const { return request_.user; }
  bool is_admin() const { return request_.is_admin || user().is_root(); }
  /// The names of the path begin at the root of the filesystem.
  const std::vector<std::string>& path() const { return path_; }
  std::string path_text() const;
  /// Returns the file or folder that has the path now, if there is one.
  const std::optional<protocol::Attributes>& found() const { return found_; }
  /// Returns the folder that the path's last name is in, or the top for a path without names. Fails with NotFound if
  /// that folder is gone.
  Result<InodeNumber> base() const;
  /// Returns how many names the path of that folder has.
  std::size_t base_depth() const { return base_depth_; }

  /// A directory, with a name or in the trash, as it was when it was first asked for.
  struct Folder {
    protocol::Attributes attributes;
    InodeNumber parent = 0;
    std::string name;
    std::size_t depth = 0;   // 0: the root
    bool is_on_way = true;   // to the path, or at it, or below it
    bool may_search = true;  // it, and all between the top and it
    bool may_list = true;
  };
  /// Fails with StaleHandle if the directory has left the trash meanwhile.
  Result<const Folder*> folder(InodeNumber directory);
  /// Returns whether that name in this folder is the path or below it, and the user can get there.
  bool covers(const Folder& parent, const std::string& name) const;
  /// Returns the path of this name in the form of protocol::TrashEntry::path. Requires: covers().
  std::string rest_of(const Folder& parent, const std::string& name) const;

  /// A user sees what is theirs, and what they have deleted.
  bool may_see(const Folder& parent, const TrashRecord& entry, const protocol::Attributes& inode) const;
  /// Fails with AccessDenied unless the user has these rights (protocol/meta/rights.h).
  Result<void> check(const protocol::Attributes& inode, unsigned wanted) const;

 private:
  Subject(Namespace& names, protocol::FolderRequest request) : names_(&names), request_(std::move(request)) {}
  Result<void> begin_at(InodeNumber top);
  Result<void> follow(std::size_t first);
  Result<bool> may(const protocol::Attributes& inode, unsigned wanted) const;
  Result<void> add_folder(InodeRecord record);

  Namespace* names_;
  protocol::FolderRequest request_;
  std::vector<std::string> path_;
  std::optional<protocol::Attributes> found_;
  InodeNumber base_ = 0;
  std::size_t base_depth_ = 0;
  std::size_t top_depth_ = 0;
  std::map<InodeNumber, Folder> folders_;
};

}  // namespace mendfs::metaserver
