#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/dav/methods.h"
#include "gateway/dav/times.h"
#include "gateway/dav/whole_trees.h"
#include "gateway/site/overwrite.h"
#include "gateway/site/send_file.h"

namespace mendfs::gateway::dav {
namespace {

constexpr const char* kMethodsOfAll = "OPTIONS, GET, HEAD, DELETE, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK";

Reply no_parent() { return refusal(409, "The folder that this is to be in does not exist."); }

Reply new_name_is_taken() { return refusal(412, "The new name is taken."); }

/// This is what a COPY or a MOVE asks for.
struct Transfer {
  Path to;
  Tree::Replace replace = Tree::Replace::Yes;
  bool with_members = true;
};

Result<Transfer> transfer_of(const Call& call) {
  Transfer transfer;
  Result<Path> to = path_in(call.field("Destination").value_or(""));
  if (to.code() == ErrorCode::NotFound)
    return Error{ErrorCode::InvalidArgument, "the field Destination names the new path, such as /dav/docs/new.txt"};
  MENDFS_TRY(transfer.to, std::move(to));
  MENDFS_TRY_VOID(check_is_shown(transfer.to));
  const auto [from_end, to_end] =
      std::mismatch(call.path.begin(), call.path.end(), transfer.to.begin(), transfer.to.end());
  if (from_end == call.path.end() || to_end == transfer.to.end())
    return Error{ErrorCode::NotPermitted, "the old path and the new one are the same, or one lies in the other"};
  MENDFS_TRY(transfer.replace, overwrite_of(call.exchange.request()));
  MENDFS_TRY(const Depth depth, call.depth());
  if (depth == Depth::One) return Error{ErrorCode::InvalidArgument, "the field Depth is 0 or infinity here"};
  transfer.with_members = depth == Depth::Infinity;
  return transfer;
}

/// A lock on the new name stays: editors save by moving a new file over the one that they have locked.
Answer move_into_place(Call* call, Path from, Transfer transfer, Condition condition) {
  MENDFS_CO_TRY_VOID(co_await call->review_locks(transfer.to));
  if (std::optional<Reply> locked = call->begin_change(transfer.to, Call::Part::Name)) co_return std::move(*locked);
  const Result<bool> replaced =
      co_await move_whole(call->tree, std::move(from), transfer.to, transfer.replace, std::move(condition));
  if (replaced.code() == ErrorCode::Exists) co_return new_name_is_taken();
  if (!replaced) co_return replaced.error();
  call->locks.remove_below(call->lock_path(transfer.to), Locks::Root::Stays);
  co_return Reply{*replaced ? 204u : 201u, {}, ""};
}

/// A file that is copied over a file is saved as by PUT: who may read and write it stays as it was.
Task<Result<void>> keep_rights(Tree* tree, Path copy, Path to) {
  MENDFS_CO_TRY(const protocol::Attributes made, co_await tree->find(std::move(copy)));
  MENDFS_CO_TRY(const Tree::Place place, co_await tree->find_changeable(std::move(to)));
  if (!S_ISREG(made.mode) || !place.now || !S_ISREG(place.now->mode)) co_return Result<void>{};
  const protocol::Attributes old = *place.now;
  MENDFS_CO_TRY_VOID(co_await tree->check(old, kMayWrite));
  co_return co_await copy_rights(*tree, old, made.inode);
}

Answer copy_through(Call* call, Path copy, Transfer transfer) {
  MENDFS_CO_TRY(const std::optional<WallTime> time, parse_wished_time(call->field("X-OC-Mtime")));
  MENDFS_CO_TRY_VOID(co_await copy_whole(call->home, call->path, copy, transfer.with_members));
  if (transfer.replace == Tree::Replace::Yes) MENDFS_CO_TRY_VOID(co_await keep_rights(&call->tree, copy, transfer.to));
  MENDFS_CO_TRY(const protocol::Attributes made, co_await call->tree.find(copy));
  MENDFS_CO_TRY_VOID(co_await set_wished_time(call->tree, made.inode, time));
  MENDFS_CO_TRY(Reply reply, co_await move_into_place(call, std::move(copy), std::move(transfer), Condition()));
  if (time && reply.status < 300) reply.fields.push_back({"X-OC-Mtime", "accepted"});
  co_return reply;
}

Result<void> check_takes_all(const Call& call, const protocol::Attributes& found) {
  MENDFS_TRY(const Depth depth, call.depth());
  if (!S_ISDIR(found.mode) || depth == Depth::Infinity) return {};
  return Error{ErrorCode::InvalidArgument, "a folder goes with all that is in it: the field Depth is infinity here"};
}

}  // namespace

Answer answer_options(Call&) {
  // Microsoft's programs write only where they see the field MS-Author-Via.
  co_return Reply{200, {{"DAV", "1, 2"}, {"MS-Author-Via", "DAV"}}, ""}.with(
      "Allow", std::string(kMethodsOfAll) + ", PUT, MKCOL");
}

Answer answer_get(Call& call) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await call.tree.find(call.path));
  if (S_ISDIR(found.mode))
    co_return Reply{200, {}, "This is a folder. Open it with a client of WebDAV.\n"}.with("Content-Type", "text/plain");
  MENDFS_CO_TRY(OpenFile file, co_await call.tree.open(call.path));
  MENDFS_CO_TRY(Reply reply, co_await send_file(call.exchange, call.tree, std::move(file), call.path.back()));
  co_return reply.status < 400 ? std::move(reply) : in_xml(std::move(reply));
}

Answer answer_put(Call& call) {
  if (call.field("Content-Range")) co_return refusal(400, "A file is replaced as a whole: PUT takes no Content-Range.");
  MENDFS_CO_TRY(const std::optional<WallTime> time, parse_wished_time(call.field("X-OC-Mtime")));
  const Result<Tree::Place> place = co_await call.tree.place_for_file(call.path);
  if (call.path.empty() || call.exchange.request().path.ends_with('/') || place.code() == ErrorCode::IsDirectory)
    co_return refusal(405, "PUT stores files, and MKCOL makes folders.").with("Allow", kMethodsOfAll);
  if (place.code() == ErrorCode::NotFound) co_return no_parent();
  if (!place) co_return place.error();
  const Call::Part part = place->now ? Call::Part::Content : Call::Part::Name;
  if (std::optional<Reply> locked = call.refuse_change(call.path, part)) co_return std::move(*locked);
  MENDFS_CO_TRY(Draft draft, co_await call.home.uploads.receive_for(call.path, call.exchange, call.condition()));
  MENDFS_CO_TRY_VOID(co_await set_wished_time(call.tree, draft.inode(), time));
  // The file must be durable, because a client that moves it here deletes its own copy next.
  MENDFS_CO_TRY_VOID(co_await call.home.uploads.sync(&draft));
  // The conditions are checked again, because the body may have taken long.
  MENDFS_CO_TRY_VOID(co_await call.review_locks(call.path));
  MENDFS_CO_TRY_VOID(co_await call.check_if());
  if (std::optional<Reply> locked = call.begin_change(call.path, part)) co_return std::move(*locked);
  MENDFS_CO_TRY(const Stored stored, co_await call.home.uploads.put(std::move(draft), call.path, call.condition()));
  Reply reply{stored.is_new ? 201u : 204u, {{"ETag", tag_of(stored.attributes)}}, ""};
  if (time) reply.fields.push_back({"X-OC-Mtime", "accepted"});
  co_return reply;
}

Answer answer_mkcol(Call& call) {
  MENDFS_CO_TRY(const std::size_t body_size, co_await call.exchange.read(Buffer::allocate(1)));
  if (body_size != 0) co_return refusal(415, "MKCOL takes no body.");
  // Clients send MKCOL to make sure that a folder exists, even inside a folder that they may not change.
  const Result<protocol::Attributes> found = co_await call.tree.find(call.path);
  if (!found) {
    if (std::optional<Reply> locked = call.begin_change(call.path, Call::Part::Name)) co_return std::move(*locked);
    const Result<protocol::Attributes> made = co_await call.tree.make_directory(call.path, call.condition());
    if (made) co_return Reply{201, {}, ""};
    if (made.code() == ErrorCode::NotFound) co_return no_parent();
    if (made.code() != ErrorCode::Exists) co_return made.error();
  }
  co_return refusal(405, "The name is taken.").with("Allow", kMethodsOfAll);
}

Answer answer_delete(Call& call) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await call.tree.find(call.path));
  MENDFS_CO_TRY_VOID(check_takes_all(call, found));
  if (std::optional<Reply> locked = call.begin_change(call.path, Call::Part::Name)) co_return std::move(*locked);
  MENDFS_CO_TRY_VOID(co_await remove_whole(call.tree, call.path, call.condition()));
  call.locks.remove_below(call.lock_path(call.path), Locks::Root::Too);
  co_return Reply{204, {}, ""};
}

/// What is at the new name stays until the copy is whole.
Answer answer_copy(Call& call) {
  MENDFS_CO_TRY(Transfer transfer, transfer_of(call));
  MENDFS_CO_TRY(const protocol::Attributes found, co_await call.tree.find(call.path));
  MENDFS_CO_TRY_VOID(co_await call.tree.check_condition(call.condition(), found));
  const Result<Tree::Place> place = co_await call.tree.find_changeable(transfer.to);
  if (place.code() == ErrorCode::NotFound) co_return no_parent();
  if (!place) co_return place.error();
  if (place->now && transfer.replace == Tree::Replace::No) co_return new_name_is_taken();
  MENDFS_CO_TRY_VOID(co_await call.review_locks(transfer.to));
  if (std::optional<Reply> locked = call.refuse_change(transfer.to, Call::Part::Name)) co_return std::move(*locked);
  MENDFS_CO_TRY(const Workshop workshop, co_await open_workshop(call.tree, transfer.to));
  Result<Reply> reply = co_await copy_through(&call, workshop.copy, std::move(transfer));
  Tree tree = call.tree.without_account();
  (void)co_await remove_whole(tree, workshop.folder, Condition(), Tree::Removal::Final);
  co_return reply;
}

Answer answer_move(Call& call) {
  MENDFS_CO_TRY(Transfer transfer, transfer_of(call));
  MENDFS_CO_TRY(const protocol::Attributes found, co_await call.tree.find(call.path));
  MENDFS_CO_TRY_VOID(check_takes_all(call, found));
  if (std::optional<Reply> locked = call.begin_change(call.path, Call::Part::Name)) co_return std::move(*locked);
  MENDFS_CO_TRY(Reply reply, co_await move_into_place(&call, call.path, std::move(transfer), call.condition()));
  if (reply.status < 300) call.locks.remove_below(call.lock_path(call.path), Locks::Root::Too);
  co_return reply;
}

}  // namespace mendfs::gateway::dav
