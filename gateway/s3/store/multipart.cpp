#include "gateway/s3/store/multipart.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/files/file_source.h"
#include "gateway/files/implied_folders.h"
#include "gateway/files/overdraft.h"
#include "gateway/files/room.h"
#include "gateway/s3/store/buckets.h"
#include "gateway/s3/store/side_by_side.h"
#include "protocol/meta/mode.h"

namespace mendfs::gateway::s3 {
namespace {

/// This holds for all parts but the last.
constexpr std::uint64_t kPartSizeMin = 5u << 20;
/// Several tries may be needed, because other requests make and remove the same folders.
constexpr int kUploadTriesMax = 8;

/// An ID is the time at which the upload began and a random number, each in 16 hex digits.
bool is_upload_id(const std::string& text) {
  return text.size() == 32 && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::string part_name(std::uint64_t number) { return fmt::format("{:05}", number); }

Error no_such_upload() {
  return fault(kNoSuchUpload, "there is no such upload; it may be finished, aborted or expired");
}

/// Reads the bytes of the parts, one after the other.
class PartsSource final : public ByteSource {
 public:
  PartsSource(Tree& tree, const Upload& upload, const std::vector<Part>& parts)
      : tree_(tree), upload_(upload), parts_(parts) {
    for (const Part& part : parts) left_ += part.attributes.size;
  }

  std::uint64_t size_min() const override { return left_; }

  Task<Result<std::size_t>> read(Buffer room) override {
    std::size_t filled = 0;
    while (filled < room.size()) {
      if (source_ && source_->size_min() > 0) {
        MENDFS_CO_TRY(const std::size_t size, co_await source_->read(room.slice(filled, room.size() - filled)));
        filled += size;
        continue;
      }
      if (next_ == parts_.size()) break;
      const Part& part = parts_[next_++];
      Key key = upload_.key_of_part(part.number);
      Result<OpenFile> file = co_await tree_.open(std::move(key.path));
      if (file ? content_of(file->attributes) != part.record.content : file.code() == ErrorCode::NotFound)
        co_return fault(kInvalidPart, fmt::format("part {} was replaced or removed meanwhile", part.number));
      if (!file) co_return file.error();
      source_ = std::make_unique<FileSource>(tree_, std::move(*file), 0, part.attributes.size);
    }
    left_ -= filled;
    co_return filled;
  }

 private:
  Tree& tree_;
  const Upload& upload_;
  const std::vector<Part>& parts_;
  std::size_t next_ = 0;
  std::uint64_t left_ = 0;
  std::unique_ptr<FileSource> source_;
};

/// Returns the parts that the client lists, if their ETags, checksums and sizes are right.
Result<std::vector<Part>> choose_parts(const std::vector<Part>& stored, const std::vector<ListedPart>& listed) {
  std::vector<Part> chosen;
  auto part = stored.begin();
  for (const ListedPart& wanted : listed) {
    part = std::find_if(part, stored.end(), [&](const Part& each) { return each.number == wanted.number; });
    const bool is_there = part != stored.end() && part->record.etag == wanted.etag &&
                          (wanted.checksum.value.empty() || wanted.checksum.value == part->record.checksum.value);
    if (!is_there)
      return fault(kInvalidPart, fmt::format("there is no part {} with this ETag and checksum", wanted.number));
    if (part->attributes.size > kPartSizeMax) return fault(kEntityTooLarge, "a part has less than 1 TiB");
    if (!chosen.empty() && chosen.back().attributes.size < kPartSizeMin)
      return fault(kEntityTooSmall, "each part but the last has at least 5 MiB");
    chosen.push_back(*part);
  }
  return chosen;
}

std::string joined_etag(const std::vector<ListedPart>& parts) {
  std::string md5s;
  for (const ListedPart& part : parts) md5s += from_hex(part.etag).value_or(part.etag);
  return fmt::format("{}-{}", to_hex(hash_of(Algorithm::Md5, md5s)), parts.size());
}

/// Describes the joined object. A checksum of the whole bytes is left out: it is taken while they are copied.
Result<NewObject> object_of(const Upload& upload, const std::vector<Part>& parts, const Completion& completion) {
  NewObject wish;
  wish.condition = completion.condition;
  std::string checksums;
  std::uint64_t size = 0;
  for (const Part& part : parts) {
    checksums += from_base64(part.record.checksum.value).value_or("");
    size += part.attributes.size;
    wish.parts.push_back({part.attributes.size, upload.record.checksum.algorithm ? part.record.checksum.value : ""});
  }
  if (completion.size.value_or(size) != size)
    return fault(kInvalidRequest, "the parts do not add up to x-amz-mp-object-size");
  const std::string count = fmt::format("-{}", parts.size());
  Record& record = wish.record = upload.record;
  record.key.clear();
  record.upload_id = upload.id;
  record.etag = joined_etag(completion.parts);
  const Checksum& given = completion.checksum;
  if (given.algorithm && record.checksum.algorithm && given.algorithm != record.checksum.algorithm)
    return fault(kInvalidRequest, "the upload was begun with another kind of checksum");
  if (!record.checksum.is_composite || !record.checksum.algorithm) return wish;
  const std::string composite = to_base64(hash_of(*record.checksum.algorithm, checksums));
  record.checksum.value = composite + count;
  if (!given.value.empty() && given.value != composite && given.value != record.checksum.value)
    return fault(kBadDigest, "the checksums of the parts make another checksum than the one that is given");
  return wish;
}

/// Returns the folder that the object is to be in.
Path destination_of(const Upload& upload) {
  Result<Key> key = key_of(upload.folder.front(), upload.record.key);
  if (!key) return {};
  if (!key->is_folder) key->path.pop_back();
  return std::move(key->path);
}

/// The room that is left is not shared out among the uploads: one that is being joined would count twice.
Task<Result<std::uint64_t>> bytes_held_to(Tree* tree, const ByteQuota* quota, const Upload* own,
                                          const std::vector<Upload>* uploads) {
  std::uint64_t with_files = quota->used;
  std::uint64_t all_parts = 0;
  for (const Upload& upload : *uploads) {
    const Path destination = destination_of(upload);
    if (std::ranges::mismatch(quota->folder, destination).in1 != quota->folder.end()) continue;
    MENDFS_CO_TRY(const std::uint64_t bytes, co_await bytes_below(*tree, upload.folder));
    all_parts += bytes;
    if (upload.id == own->id) with_files += bytes;
  }
  co_return std::max(with_files, all_parts);
}

/// Returns what the quotas inside the bucket allow a joined object. They have not counted its parts.
Task<Result<Allowance>> allowance_in(Tree* tree, Path folder) {
  Allowance least;
  MENDFS_CO_TRY(const std::vector<ByteQuota> quotas, co_await inner_quotas(*tree, std::move(folder)));
  for (const ByteQuota& quota : quotas) {
    const Error refusal(
        ErrorCode::OverQuota,
        fmt::format("the quota of {} has no room for this; delete files, or have it raised", to_string(quota.folder)));
    if (quota.used > quota.limit) co_return refusal;
    if (quota.room() < least.bytes) least = {quota.room(), refusal};
  }
  co_return least;
}

Error sent_twice() { return {ErrorCode::Unavailable, "another request is sending this part; try again"}; }

/// The room of the part `old`, for as long as that is at `path`.
Task<Result<Allowance>> allowance_in_place_of(Tree* tree, Path path, protocol::Attributes old,
                                              Task<Result<Allowance>> other) {
  MENDFS_CO_TRY(Allowance least, co_await std::move(other));
  const Result<protocol::Attributes> present = co_await tree->find(std::move(path));
  if (!present || present->inode != old.inode) co_return sent_twice();
  if (old.size < least.bytes)
    least = {old.size, Error(ErrorCode::OverQuota, "the quota has no room for a larger part")};
  co_return least;
}

/// Whether a part of this size would fit, but for the drafts in its upload's folder. One of them may be an earlier try.
Task<Result<bool>> is_crowded_out_by_drafts(Tree* tree, Path folder, std::uint64_t size) {
  MENDFS_CO_TRY(const std::vector<ByteQuota> quotas, co_await quotas_of(*tree, Path(1, folder.front())));
  std::function<bool(const protocol::Dentry&)> is_draft = [](const protocol::Dentry& entry) {
    return is_draft_name(entry.name);
  };
  MENDFS_CO_TRY(const std::vector<protocol::Dentry> drafts,
                co_await entries_of(*tree, std::move(folder), std::move(is_draft)));
  std::uint64_t drafted = 0;
  for (const protocol::Dentry& draft : drafts) drafted += draft.attributes.size;
  const auto fits_with = [&](std::uint64_t more) {
    return std::ranges::all_of(quotas, [&](const ByteQuota& quota) { return quota.used + size <= quota.limit + more; });
  };
  co_return !fits_with(0) && fits_with(drafted);
}

}  // namespace

std::int64_t Upload::begun() const { return static_cast<std::int64_t>(number_of(id.substr(0, 16), 16).value_or(0)); }

Key Upload::key_of_part(std::uint32_t number) const {
  Key key{folder};
  key.path.push_back(part_name(number));
  return key;
}

bool is_part_name(const std::string& name) {
  const std::uint64_t number = number_of(name).value_or(0);
  return number <= kPartNumberMax && part_name(number) == name;
}

Path folder_of_upload(const std::string& bucket, const std::string& id) { return {bucket, kUploadsFolder, id}; }

Task<Result<std::vector<protocol::Dentry>>> upload_folders(Tree& tree, std::string bucket) {
  Path folder(1, bucket);
  folder.emplace_back(kUploadsFolder);
  std::function<bool(const protocol::Dentry&)> is_upload = [](const protocol::Dentry& entry) {
    return S_ISDIR(entry.attributes.mode) && is_upload_id(entry.name);
  };
  Result<std::vector<protocol::Dentry>> found = co_await entries_of(tree, std::move(folder), std::move(is_upload));
  if (found.code() == ErrorCode::NotFound) co_return std::vector<protocol::Dentry>();
  co_return found;
}

Task<Result<void>> remove_upload_folder(Tree& tree, Path folder) {
  const Result<protocol::Attributes> own = co_await tree.find_open_directory(folder);
  if (!own && own.code() != ErrorCode::NotFound) co_return own.error();
  Tree all = tree.as_root();
  const std::function<bool(const protocol::Dentry&)> any = [](const protocol::Dentry&) { return true; };
  Result<void> removed = Error{ErrorCode::NotEmpty, "parts keep coming"};
  for (int tries = 0; tries < kUploadTriesMax && removed.code() == ErrorCode::NotEmpty; ++tries) {
    const Result<std::vector<protocol::Dentry>> entries = co_await entries_of(tree, folder, any);
    if (entries.code() == ErrorCode::NotFound) co_return Result<void>{};
    if (!entries) co_return entries.error();
    std::vector<Task<Result<void>>> removals;
    for (const protocol::Dentry& entry : *entries) {
      Path path = folder;
      path.push_back(entry.name);
      removals.push_back(tree.remove(std::move(path), Condition(), Tree::Removal::Final));
    }
    // A part that could not be removed makes the removal of the folder fail.
    (void)co_await side_by_side(tree.loop(), std::move(removals));
    removed = co_await all.remove(folder, Condition(), Tree::Removal::Final);
  }
  if (!removed && removed.code() != ErrorCode::NotFound) co_return removed;
  folder.pop_back();
  (void)co_await all.remove(std::move(folder), Condition(), Tree::Removal::Final);
  co_return Result<void>{};
}

/// All who reach the bucket can enter this folder, and nobody can write to it who cannot write to the bucket. One that
/// exists stays as it is, since a user can give this name to the private folder of another.
Task<Result<void>> Multipart::make_uploads_folder(protocol::Attributes bucket) {
  client::Filesystem& filesystem = tree_.filesystem();
  const bool has_acl = (bucket.mode & protocol::kHasAccessAcl) != 0;
  const std::uint32_t mode = 0755 | (has_acl ? 0 : bucket.mode & (S_ISVTX | 022));
  protocol::MakeRequest request;
  request.parent = bucket.inode;
  request.name = kUploadsFolder;
  request.mode = protocol::with_umask(S_IFDIR | mode, 0);
  request.uid = bucket.uid;
  request.gid = bucket.gid;
  MENDFS_CO_TRY(const protocol::Attributes made, co_await tree_.in_time(filesystem.make(std::move(request))));
  // A default ACL of the bucket may have changed those rights.
  if ((made.mode & protocol::kHasAccessAcl) != 0) {
    const std::string acl_name(protocol::kAccessAclName);
    MENDFS_CO_TRY_VOID(co_await tree_.in_time(filesystem.remove_xattr(made.inode, acl_name)));
  }
  if ((made.mode & mode) != mode) MENDFS_CO_TRY_VOID(co_await tree_.set_mode(made.inode, mode));
  co_return Result<void>{};
}

/// Only its user may enter the folder of an upload, because the object may be meant for one that others cannot read.
Task<Result<protocol::Attributes>> Multipart::make_folder(std::string bucket, std::string id) {
  client::Filesystem& filesystem = tree_.filesystem();
  MENDFS_CO_TRY(const protocol::Attributes top, co_await find_bucket(tree_, std::move(bucket)));
  const NameLocks::Name name(top.inode, kUploadsFolder);
  const NameLocks::Lock turn = co_await tree_.locks().lock(name);
  Result<protocol::Attributes> above = co_await tree_.in_time(filesystem.lookup(top.inode, kUploadsFolder));
  if (above.code() == ErrorCode::NotFound) {
    const Result<void> made = co_await make_uploads_folder(top);
    if (!made && made.code() != ErrorCode::Exists) co_return made.error();
    above = co_await tree_.in_time(filesystem.lookup(top.inode, kUploadsFolder));
  }
  if (!above) co_return above;
  MENDFS_CO_TRY_VOID(co_await tree_.check(*above, kMaySearch));
  protocol::MakeRequest request;
  request.parent = above->inode;
  request.name = std::move(id);
  request.mode = protocol::with_umask(S_IFDIR | 0700, 0);
  request.uid = tree_.user().uid;
  request.gid = tree_.user().gid;
  co_return co_await tree_.in_time(filesystem.make(std::move(request)));
}

Task<Result<std::string>> Multipart::begin(Key key, Record record) {
  MENDFS_CO_TRY_VOID(co_await objects_.check_put(key));
  std::string id = fmt::format("{:016x}{:016x}", tree_.loop().wall_now(), tree_.random().next());
  const Path bucket(1, key.path.front());
  const auto make = [&] { return make_folder(bucket.front(), id); };
  Result<protocol::Attributes> folder = co_await despite_overdrafts(tree_, &bucket, 0, make);
  for (int tries = 0; tries < kUploadTriesMax; ++tries) {
    if (!is_gone(folder.code())) break;
    folder = co_await despite_overdrafts(tree_, &bucket, 0, make);
  }
  if (!folder) co_return folder.error();
  record.content = content_of(*folder);
  MENDFS_CO_TRY_VOID(co_await records_.write(folder->inode, std::move(record)));
  co_return id;
}

Task<Result<Upload>> Multipart::find(ObjectName name, std::string id) {
  if (!is_upload_id(id)) co_return no_such_upload();
  Upload upload;
  upload.folder = folder_of_upload(name.bucket, id);
  upload.id = std::move(id);
  const Result<protocol::Attributes> folder = co_await tree_.find(upload.folder);
  if (!folder) co_return folder.code() == ErrorCode::NotFound ? no_such_upload() : folder.error();
  MENDFS_CO_TRY_VOID(co_await tree_.check(*folder, kMayRead | kMayWrite));
  MENDFS_CO_TRY(upload.record, co_await records_.of(*folder));
  if (upload.record.key != name.key) co_return no_such_upload();
  co_return upload;
}

Task<Result<std::vector<Upload>>> Multipart::list(std::string bucket) {
  MENDFS_CO_TRY(const std::vector<protocol::Dentry> folders, co_await upload_folders(tree_, bucket));
  std::vector<Upload> uploads;
  for (const protocol::Dentry& folder : folders) {
    if (!may(tree_.user(), folder.attributes, "", kMayRead)) continue;
    Result<Record> record = co_await records_.of(folder.attributes);
    if (!record && record.code() != ErrorCode::StaleHandle) co_return record.error();
    if (record && !record->key.empty())
      uploads.push_back({folder.name, folder_of_upload(bucket, folder.name), std::move(*record)});
  }
  std::stable_sort(uploads.begin(), uploads.end(),
                   [](const Upload& a, const Upload& b) { return a.record.key < b.record.key; });
  co_return uploads;
}

Task<Result<Part>> Multipart::describe_part(protocol::Dentry entry) {
  Part part;
  part.number = static_cast<std::uint32_t>(number_of(entry.name).value_or(0));
  MENDFS_CO_TRY(part.record, co_await records_.of(entry.attributes));
  part.attributes = std::move(entry.attributes);
  co_return part;
}

Task<Result<std::vector<Part>>> Multipart::parts_of(const Upload* upload) {
  std::function<bool(const protocol::Dentry&)> is_part = [](const protocol::Dentry& entry) {
    return S_ISREG(entry.attributes.mode) && is_part_name(entry.name);
  };
  Result<std::vector<protocol::Dentry>> entries = co_await entries_of(tree_, upload->folder, std::move(is_part));
  if (!entries) co_return entries.code() == ErrorCode::NotFound ? no_such_upload() : entries.error();
  std::vector<Task<Result<Part>>> questions;
  for (protocol::Dentry& entry : *entries) questions.push_back(describe_part(std::move(entry)));
  std::vector<Result<Part>> answers = co_await side_by_side(tree_.loop(), std::move(questions));
  std::vector<Part> parts;
  for (Result<Part>& answer : answers) {
    MENDFS_CO_TRY(parts.emplace_back(), std::move(answer));
  }
  co_return parts;
}

Task<Result<Allowance>> Multipart::allowance_for_part(const Upload* upload, std::uint32_t number) {
  Allowance least;
  MENDFS_CO_TRY(const std::vector<ByteQuota> quotas, co_await inner_quotas(tree_, destination_of(*upload)));
  if (quotas.empty()) co_return least;
  Tree all = tree_.as_root();
  Multipart of_all_users(all, uploads_, objects_, records_, threads_);
  MENDFS_CO_TRY(const std::vector<Upload> uploads, co_await of_all_users.list(upload->folder.front()));
  Key key = upload->key_of_part(number);
  const Result<protocol::Attributes> replaced = co_await tree_.find(std::move(key.path));
  for (const ByteQuota& quota : quotas) {
    MENDFS_CO_TRY(std::uint64_t held, co_await bytes_held_to(&tree_, &quota, upload, &uploads));
    if (replaced) held -= std::min(held, replaced->size);
    const Error refusal(
        ErrorCode::OverQuota,
        fmt::format(
            "the quota of {} has no room for this part; abort unfinished uploads, delete files, or have it raised",
            to_string(quota.folder)));
    if (held > quota.limit) co_return refusal;
    if (quota.limit - held < least.bytes) least = {quota.limit - held, refusal};
  }
  co_return least;
}

Task<Result<Object>> Multipart::put_part(Key key, Body& body, NewObject wish) {
  const Result<protocol::Attributes> old = co_await tree_.find(key.path);
  std::vector<ByteQuota> quotas;
  if (old && body.size_min() <= old->size) {
    MENDFS_CO_TRY(quotas, co_await quotas_of(tree_, Path(1, key.path.front())));
  }
  const bool lacks_room = std::ranges::any_of(quotas, [&](const ByteQuota& quota) { return quota.room() < old->size; });
  if (!lacks_room) {
    Path folder(key.path.begin(), key.path.end() - 1);
    const std::uint64_t size = body.size_min();
    Result<Object> part = co_await objects_.put(std::move(key), body, std::move(wish));
    if (part.code() != ErrorCode::OverQuota) co_return part;
    const Result<bool> may_fit_soon = co_await is_crowded_out_by_drafts(&tree_, std::move(folder), size);
    if (!may_fit_soon || !*may_fit_soon) co_return part;
    co_return Error{ErrorCode::Unavailable, "parts that have not arrived yet take the room of this one; try again"};
  }
  // The old part lends its room to one request at a time.
  const Path path = key.path;
  const NameLocks::Name name(0, to_string(path));
  if (tree_.locks().is_taken(name)) co_return sent_twice();
  const NameLocks::Lock turn = co_await tree_.locks().lock(name);
  uploads_.ignore_quotas();
  const auto of_inner_quotas = std::move(wish.allowance);
  wish.allowance = [&] { return allowance_in_place_of(&tree_, path, *old, of_inner_quotas()); };
  Overdraft overdraft(tree_, std::move(quotas));
  MENDFS_CO_TRY_VOID(co_await overdraft.begin());
  Result<Object> part = co_await objects_.put(std::move(key), body, std::move(wish));
  co_await overdraft.end();
  co_return part;
}

Task<Result<Object>> Multipart::complete(Upload upload, Key key, Completion completion) {
  // A client that asks again must not have the parts copied a second time. No directory has the number 0.
  const NameLocks::Name name(0, upload.id);
  const NameLocks::Lock turn = co_await tree_.locks().lock(name);
  Result<Object> earlier = co_await find_completed(key, upload.id, &completion);
  if (!failed_with(earlier, kNoSuchUpload)) co_return earlier;
  MENDFS_CO_TRY(const std::vector<Part> stored, co_await parts_of(&upload));
  MENDFS_CO_TRY(const std::vector<Part> parts, choose_parts(stored, completion.parts));
  MENDFS_CO_TRY(NewObject wish, object_of(upload, parts, completion));
  Payload payload;
  payload.needs_md5 = false;
  if (!upload.record.checksum.is_composite)
    payload.checksum = completion.checksum.algorithm ? completion.checksum : upload.record.checksum;
  PartsSource source(tree_, upload, parts);
  Body body(tree_.loop(), threads_, source, std::move(payload));
  Path folder(key.path.begin(), key.path.end() - 1);
  Result<Object> object = co_await put_joined(upload, std::move(key), body, std::move(wish));
  if (!object) co_await remove_implied(tree_, std::move(folder));
  co_return object;
}

Task<Result<Object>> Multipart::put_joined(Upload upload, Key key, Body& body, NewObject wish) {
  const Path folder(key.path.begin(), key.path.end() - 1);
  MENDFS_CO_TRY(std::vector<ByteQuota> counting_parts, co_await quotas_of(tree_, Path(1, folder.front())));
  if (!counting_parts.empty()) {
    // A quota that is exceeded takes no folder, so they are made first. put() meets other errors again.
    const Result<void> made = co_await make_directories_despite_overdrafts(tree_, folder, kImpliedName);
    if (made.code() == ErrorCode::OverQuota || made.code() == ErrorCode::Unavailable) co_return made.error();
    uploads_.ignore_quotas();
    wish.allowance = [&] { return allowance_in(&tree_, folder); };
  }
  Overdraft overdraft(tree_, std::move(counting_parts));
  MENDFS_CO_TRY_VOID(co_await overdraft.begin());
  Result<Object> object = co_await objects_.put(std::move(key), body, std::move(wish));
  // The object exists even if this fails. What is left of the upload then expires.
  if (object) (void)co_await abort(std::move(upload));
  co_await overdraft.end();
  co_return object;
}

Task<Result<Object>> Multipart::find_completed(Key key, std::string id, const Completion* completion) {
  Path folder = folder_of_upload(key.path.front(), id);
  Result<Object> object = co_await objects_.find(std::move(key));
  if (object.code() == ErrorCode::Unavailable) co_return object;
  if (!object || !is_upload_id(id) || object->record.upload_id != id) co_return no_such_upload();
  if (object->record.etag != joined_etag(completion->parts)) co_return no_such_upload();
  (void)co_await remove_upload_folder(tree_, std::move(folder));
  co_return object;
}

Task<Result<void>> Multipart::abort(Upload upload) {
  // The record goes first. Without it the folder is no upload any more, even if the rest is interrupted.
  MENDFS_CO_TRY(const protocol::Attributes folder, co_await tree_.find(upload.folder));
  MENDFS_CO_TRY_VOID(co_await records_.remove(folder.inode));
  Tree tree = tree_.without_account();
  co_return co_await remove_upload_folder(tree, std::move(upload.folder));
}

}  // namespace mendfs::gateway::s3
