#include "metaserver/undo/subject.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "metaserver/namespace/tables/dentries.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

using protocol::Attributes;

Result<Subject> Subject::of(Namespace& names, const protocol::FolderRequest& request) {
  Subject subject(names, request);
  MENDFS_TRY_VOID(subject.begin_at(request.top));
  const std::size_t first = subject.path_.size();
  for (std::string_view rest = request.path; !rest.empty();) {
    const std::string_view name = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(name.size() + 1, rest.size()));
    if (name.empty() || name == ".") continue;
    if (name == "..") return Error{ErrorCode::InvalidArgument, "this path may have no \"..\" in it"};
    MENDFS_TRY_VOID(check_name(name));
    subject.path_.emplace_back(name);
  }
  MENDFS_TRY_VOID(subject.follow(first));
  return subject;
}

/// The user has reached `top` already, so the rights of the folders above it do not matter.
Result<void> Subject::begin_at(InodeNumber top) {
  MENDFS_TRY(InodeRecord start, names_->record(top));
  if (!start.is_directory() || start.is_orphan()) return Error{ErrorCode::NotFound, "the folder was deleted"};
  std::vector<InodeRecord> chain;
  chain.push_back(std::move(start));
  while (chain.back().inode() != kRootInode) {
    MENDFS_TRY(InodeRecord above, names_->record(chain.back().parent));
    chain.push_back(std::move(above));
  }
  std::reverse(chain.begin(), chain.end());
  for (const InodeRecord& record : chain) {
    if (record.inode() != kRootInode) path_.push_back(record.name);
    folders_[record.inode()] = {record.attributes, record.parent, record.name, path_.size()};
  }
  Folder& own = folders_[top];
  MENDFS_TRY(own.may_search, may(own.attributes, protocol::kMaySearch));
  MENDFS_TRY(own.may_list, may(own.attributes, protocol::kMayRead | protocol::kMaySearch));
  found_ = own.attributes;
  base_ = top;
  top_depth_ = path_.size();
  return {};
}

Result<void> Subject::follow(std::size_t first) {
  base_depth_ = path_.size() > first ? path_.size() - 1 : first;
  for (std::size_t i = first; i < path_.size(); ++i) {
    const std::optional<Attributes> parent = std::exchange(found_, std::nullopt);
    base_ = parent && S_ISDIR(parent->mode) ? parent->inode : 0;
    if (!parent || base_ == 0) return {};
    MENDFS_TRY_VOID(check(*parent, protocol::kMaySearch));
    Result<Attributes> next = names_->lookup(base_, path_[i]);
    if (next.ok()) found_ = std::move(*next);
    if (!next.ok() && next.code() != ErrorCode::NotFound) return next.error();
  }
  return {};
}

std::string Subject::path_text() const {
  std::string text;
  for (const std::string& name : path_) text.append("/").append(name);
  return text.empty() ? "/" : text;
}

Result<InodeNumber> Subject::base() const {
  if (base_ != 0) return base_;
  return Error{ErrorCode::NotFound, "the folder that this was in is gone: restore that, or make it anew with mkdir -p"};
}

Result<bool> Subject::may(const Attributes& inode, unsigned wanted) const {
  std::string acl;
  if (!user().is_root() && (inode.mode & protocol::kHasAccessAcl) != 0) {
    MENDFS_TRY(acl, names_->xattr(inode.inode, std::string(protocol::kAccessAclName)));
  }
  return protocol::may(user(), inode, acl, wanted);
}

Result<void> Subject::check(const Attributes& inode, unsigned wanted) const {
  MENDFS_TRY(const bool is_allowed, may(inode, wanted));
  if (!is_allowed) return Error{ErrorCode::AccessDenied, "the permissions of a folder do not let you do this"};
  return {};
}

/// Requires: its parent is known.
Result<void> Subject::add_folder(InodeRecord record) {
  const Folder& parent = folders_.at(record.parent);
  Folder own{std::move(record.attributes), record.parent, std::move(record.name), parent.depth + 1};
  own.is_on_way =
      parent.is_on_way && own.depth > top_depth_ && (parent.depth >= path_.size() || own.name == path_[parent.depth]);
  own.may_search = own.is_on_way && parent.may_search;
  own.may_list = own.is_on_way && parent.may_search && (parent.may_list || parent.depth < path_.size());
  if (own.may_search) {
    MENDFS_TRY(own.may_search, may(own.attributes, protocol::kMaySearch));
  }
  if (own.may_list) {
    MENDFS_TRY(own.may_list, may(own.attributes, protocol::kMayRead | protocol::kMaySearch));
  }
  const InodeNumber inode = own.attributes.inode;
  folders_.emplace(inode, std::move(own));
  return {};
}

Result<const Subject::Folder*> Subject::folder(InodeNumber directory) {
  std::vector<InodeRecord> unknown;
  for (InodeNumber at = directory; !folders_.contains(at); at = unknown.back().parent) {
    MENDFS_TRY(InodeRecord record, names_->record(at));
    unknown.push_back(std::move(record));
  }
  for (; !unknown.empty(); unknown.pop_back()) MENDFS_TRY_VOID(add_folder(std::move(unknown.back())));
  return &folders_.at(directory);
}

bool Subject::covers(const Folder& parent, const std::string& name) const {
  if (!parent.is_on_way || !parent.may_search || parent.depth < base_depth_) return false;
  return parent.depth >= path_.size() || name == path_.back();
}

std::string Subject::rest_of(const Folder& parent, const std::string& name) const {
  if (parent.depth < path_.size()) return "";
  std::vector<const std::string*> names{&name};
  for (const Folder* at = &parent; at->depth > path_.size(); at = &folders_.at(at->parent)) names.push_back(&at->name);
  std::string rest;
  for (; !names.empty(); names.pop_back()) rest.append("/").append(*names.back());
  return rest;
}

bool Subject::may_see(const Folder& parent, const TrashRecord& entry, const Attributes& inode) const {
  if (user().uid == inode.uid || user().uid == entry.by.uid) return parent.may_search;
  return is_admin() && parent.may_list;
}

}  // namespace mendfs::metaserver
