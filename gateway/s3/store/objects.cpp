#include "gateway/s3/store/objects.h"

#include <sys/stat.h>

#include <utility>

#include "gateway/files/implied_folders.h"
#include "gateway/files/limited_source.h"
#include "gateway/files/overdraft.h"
#include "gateway/http/date.h"
#include "gateway/s3/wire/fault.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::gateway::s3 {
namespace {

/// An empty folder may be removed while it becomes an object.
constexpr int kFolderTriesMax = 8;

Error no_such_key() { return fault(kNoSuchKey, "there is no object with this key"); }

Error in_the_way(const Key& key, const Error& error) {
  if (error.code == ErrorCode::IsDirectory && key.path.back() == protocol::kSnapshotsName)
    return fault(kInvalidRequest, "the name .snap is taken here: it is the folder of the snapshots");
  if (error.code != ErrorCode::IsDirectory && error.code != ErrorCode::NotDirectory) return error;
  return fault(kInvalidRequest, "objects are files: the keys \"a\" and \"a/b\" cannot both exist");
}

}  // namespace

std::uint64_t Object::size() const { return S_ISDIR(attributes.mode) ? 0 : attributes.size; }

Validators Object::validators() const { return {record.quoted_etag(), second_of(attributes.mtime)}; }

Task<Result<Object>> Objects::open(Key key) {
  MENDFS_CO_TRY(Object object, co_await find(std::move(key)));
  co_return co_await settle(std::move(object));
}

Task<Result<Object>> Objects::find(Key key) {
  Object object;
  MENDFS_CO_TRY(object.attributes, co_await tree_.find(key.path));
  const std::uint32_t mode = object.attributes.mode;
  if (key.is_folder ? !S_ISDIR(mode) : !S_ISREG(mode)) co_return no_such_key();
  if (!key.is_folder) {
    MENDFS_CO_TRY(OpenFile file, co_await tree_.open(std::move(key.path)));
    co_return co_await describe(std::move(file));
  }
  MENDFS_CO_TRY(const bool is_only_prefix, co_await is_implied(tree_, object.attributes));
  if (is_only_prefix) co_return no_such_key();
  MENDFS_CO_TRY_VOID(co_await tree_.check(object.attributes, kMayRead));
  MENDFS_CO_TRY(object.record, co_await records_.of(object.attributes));
  co_return object;
}

Task<Result<Object>> Objects::of_file(OpenFile file) {
  MENDFS_CO_TRY(Object object, co_await describe(std::move(file)));
  co_return co_await settle(std::move(object));
}

Task<Result<Object>> Objects::describe(OpenFile file) {
  Object object;
  object.attributes = file.attributes;
  MENDFS_CO_TRY(object.record, co_await records_.of(object.attributes));
  object.file.emplace(std::move(file));
  co_return object;
}

Task<Result<Object>> Objects::settle(Object object) {
  if (!object.file) co_return std::move(object);
  Buffer first;
  if (needs_first_bytes(object.record)) {
    const client::HandleId handle = object.file->handle();
    MENDFS_CO_TRY(first, co_await tree_.in_time(tree_.filesystem().read(handle, 0, kEncodingMarkSizeMax)));
  }
  settle_encoding(object.record, object.size(), {reinterpret_cast<const char*>(first.data()), first.size()});
  object.record.size = object.size();
  co_return std::move(object);
}

/// Checks the client's condition, and turns it into one that the metaserver can decide: that the key still has this
/// file.
Task<Result<Condition>> Objects::pin(Key key, Condition condition) {
  Condition pinned;
  if (!condition.is_given()) co_return pinned;
  const Result<Object> now = co_await find(std::move(key));
  if (failed_with(now, kNoSuchKey) && !condition.if_match) {
    pinned.if_none_match = "*";
    co_return pinned;
  }
  if (!now) co_return now.error();
  MENDFS_CO_TRY_VOID(condition.check(now->validators()));
  pinned.if_match = condition.if_match == "*" && !condition.if_none_match ? "*" : tag_of(now->attributes);
  co_return pinned;
}

/// Explains why the metaserver has refused a pinned condition. If the client's own condition still holds, the client is
/// told to try again.
Task<Error> Objects::why_stale(Key key, Condition condition) {
  const Result<Condition> again = co_await pin(std::move(key), std::move(condition));
  if (!again) co_return again.error();
  co_return fault(kConditionalRequestConflict, "somebody else is changing the object, or has it open for writing");
}

Task<Result<void>> Objects::check_put(Key key) {
  // A folder needs the same rights as a new name in it.
  if (key.is_folder) key.path.push_back(std::to_string(tree_.random().next()));
  for (int tries = 1;; ++tries) {
    const Result<Tree::Place> place = co_await uploads_.place_for_draft(key.path);
    if (place) co_return Result<void>{};
    if (!is_gone(place.code()) || tries == kFolderTriesMax) co_return in_the_way(key, place.error());
  }
}

Task<Result<Object>> Objects::put(Key key, Body& body, NewObject wish) {
  if (key.is_folder) co_return co_await put_folder(std::move(key), body, std::move(wish));
  MENDFS_CO_TRY_VOID(co_await pin(key, wish.condition));
  Allowance allowance;
  if (wish.allowance) {
    MENDFS_CO_TRY(allowance, co_await wish.allowance());
  }
  LimitedSource source(body, allowance.bytes, allowance.refusal);
  Result<Draft> draft = co_await uploads_.receive_for(key.path, source, Condition(), wish.folders);
  if (!draft) co_return in_the_way(key, draft.error());
  MENDFS_CO_TRY(Body::Sums sums, co_await body.finish());
  // The bytes are durable before they get the name, so a power cut leaves the old object or the new one.
  MENDFS_CO_TRY_VOID(co_await uploads_.sync(&*draft));
  Object object;
  MENDFS_CO_TRY(object.attributes, co_await tree_.in_time(tree_.filesystem().get_attributes(draft->inode())));
  object.record = std::move(wish.record);
  object.record.content = content_of(object.attributes);
  object.record.size = object.size();
  if (object.record.etag.empty()) object.record.etag = to_hex(sums.md5);
  if (object.record.checksum.value.empty()) object.record.checksum = std::move(sums.checksum);
  MENDFS_CO_TRY_VOID(co_await records_.write(draft->inode(), object.record));
  if (!wish.parts.empty()) MENDFS_CO_TRY_VOID(co_await records_.write_parts_of(draft->inode(), std::move(wish.parts)));
  // Others may have been allowed the same bytes meanwhile.
  if (allowance.bytes != Allowance::kAny) MENDFS_CO_TRY_VOID(co_await wish.allowance());
  MENDFS_CO_TRY(Condition pinned, co_await pin(key, wish.condition));
  const Result<Stored> stored = co_await uploads_.put(std::move(*draft), key.path, std::move(pinned));
  if (stored.code() == ErrorCode::Stale) co_return co_await why_stale(std::move(key), std::move(wish.condition));
  if (!stored) co_return in_the_way(key, stored.error());
  co_return object;
}

Task<Result<Object>> Objects::put_folder(Key key, Body& body, NewObject wish) {
  const bool must_be_new = wish.condition.wants_new();
  if (wish.condition.if_match || wish.condition.if_unmodified_since || (wish.condition.if_none_match && !must_be_new))
    co_return fault(kNotImplemented, "for a key that ends with \"/\", the only condition is If-None-Match: *");
  const Result<std::string> bytes = co_await body.read_all(0);
  if (bytes.code() == ErrorCode::TooBig)
    co_return fault(kInvalidRequest, "a key that ends with \"/\" is a folder, and has no bytes");
  if (!bytes) co_return bytes.error();
  Object object;
  object.record = std::move(wish.record);
  object.record.etag = to_hex(hash_of(Algorithm::Md5, ""));
  const Records::Replace replace = must_be_new ? Records::Replace::No : Records::Replace::Yes;
  for (int tries = 0; tries < kFolderTriesMax; ++tries) {
    const Result<void> made = co_await make_directories_despite_overdrafts(tree_, key.path, kImpliedName);
    if (!made && !is_gone(made.code())) co_return in_the_way(key, made.error());
    Result<protocol::Attributes> folder = co_await tree_.find_open_directory(key.path);
    if (is_gone(folder.code())) continue;
    if (!folder) co_return in_the_way(key, folder.error());
    object.record.content = content_of(*folder);
    const Result<void> written = co_await records_.write(folder->inode, object.record, replace);
    if (written.code() == ErrorCode::Exists) co_return fault(kPreconditionFailed, "there is such an object already");
    if (!written && !is_gone(written.code())) co_return written.error();
    folder = co_await tree_.find(key.path);
    if (!written || !folder || content_of(*folder) != object.record.content) continue;
    object.attributes = std::move(*folder);
    co_return object;
  }
  co_return Error{ErrorCode::Unavailable, "somebody keeps removing the folder; try again"};
}

Task<Result<void>> Objects::rewrite(const Object* object, Record record) {
  if (object->is_old) co_return fault(kAccessDenied, "an old version stays as it is");
  MENDFS_CO_TRY_VOID(co_await tree_.check(object->attributes, kMayWrite));
  co_return co_await records_.write(object->attributes.inode, std::move(record));
}

Task<Result<void>> Objects::remove(Key key, Condition condition) {
  if (key.is_folder && condition.if_match)
    co_return fault(kNotImplemented, "a key that ends with \"/\" is deleted without a condition");
  Path above(key.path.begin(), key.path.end() - 1);
  const Result<protocol::Attributes> found = co_await tree_.find(key.path);
  if (found.code() == ErrorCode::NotFound) co_return Result<void>{};
  if (!found) co_return found.error();
  if (key.is_folder ? !S_ISDIR(found->mode) : !S_ISREG(found->mode)) co_return Result<void>{};
  Result<void> removed;
  if (key.is_folder) {
    removed = co_await remove_folder(key.path, *found);
  } else {
    MENDFS_CO_TRY(Condition pinned, co_await pin(key, condition));
    removed = co_await tree_.remove(key.path, std::move(pinned));
  }
  if (removed.code() == ErrorCode::Stale) co_return co_await why_stale(std::move(key), std::move(condition));
  if (!removed && !is_gone(removed.code())) co_return removed;
  co_await remove_implied(tree_, std::move(above));
  co_return Result<void>{};
}

/// A folder that is not empty, or is worth keeping, only stops being an object. It is implied from then on.
Task<Result<void>> Objects::remove_folder(Path path, protocol::Attributes folder) {
  MENDFS_CO_TRY_VOID(co_await tree_.find_changeable(path));
  bool stays = false;
  // The metaserver refuses a change of a snapshot, and says why.
  if (!protocol::is_in_snapshot(folder.inode)) {
    MENDFS_CO_TRY(stays, co_await is_worth_keeping(tree_, path, folder));
  }
  if (!stays) {
    Result<void> removed = co_await tree_.remove(path, Condition());
    if (removed.code() != ErrorCode::NotEmpty) co_return removed;
  }
  if (!has_record(folder)) co_return Result<void>{};
  MENDFS_CO_TRY_VOID(co_await tree_.check(folder, kMayWrite));
  MENDFS_CO_TRY_VOID(co_await tree_.set_xattr(folder.inode, kImpliedName, ""));
  MENDFS_CO_TRY_VOID(co_await records_.remove(folder.inode));
  // The last thing in it may have gone meanwhile.
  co_await remove_implied(tree_, std::move(path));
  co_return Result<void>{};
}

}  // namespace mendfs::gateway::s3
