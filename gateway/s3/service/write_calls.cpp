#include <utility>

#include "base/text.h"
#include "gateway/files/file_source.h"
#include "gateway/http/text_source.h"
#include "gateway/s3/service/call.h"
#include "gateway/s3/service/slow_answer.h"
#include "gateway/s3/store/buckets.h"
#include "gateway/s3/store/side_by_side.h"

namespace mendfs::gateway::s3 {
namespace {

/// Returns the metadata and the tags that the request gives.
Result<Record> record_in(const Head& head) {
  Record record;
  MENDFS_TRY(record.metadata, metadata_of(head));
  MENDFS_TRY(record.tags, tags_of(head));
  return record;
}

bool replaces(const Head& head, const char* directive) {
  return lower_case(head.field(directive).value_or("")) == "replace";
}

Task<Result<Object>> put_object_or_part(Call* call, Key key, Body& body, NewObject wish) {
  if (wish.folders == Folders::None) return call->multipart.put_part(std::move(key), body, std::move(wish));
  return call->objects.put(std::move(key), body, std::move(wish));
}

Outcome store_body(Call* call, Key key, Payload payload, NewObject wish) {
  if (!key.is_folder && !call->head.field("content-length") && !call->head.field("transfer-encoding"))
    co_return fault(kMissingContentLength, "an upload has a Content-Length, or comes in chunks");
  Body body(call->tree.loop(), call->threads, call->exchange, std::move(payload), call->signer);
  MENDFS_CO_TRY(const Object object, co_await put_object_or_part(call, std::move(key), body, std::move(wish)));
  Reply reply = Reply().with("ETag", object.record.quoted_etag());
  add_checksum_fields(reply.fields, object.record.checksum);
  co_return reply;
}

Task<Result<Object>> open_source(Call* call, ObjectName name) {
  MENDFS_CO_TRY_VOID(co_await find_bucket(call->tree, name.bucket));
  Result<Key> key = key_of(name.bucket, name.key);
  if (!key) co_return fault(kNoSuchKey, key.error().message);
  MENDFS_CO_TRY(Object source, co_await call->versions.open(std::move(*key), name.version_id));
  MENDFS_CO_TRY(const bool is_known, call->condition("x-amz-copy-source-").is_known(source.validators()));
  if (is_known) co_return fault(kPreconditionFailed, "the source has not changed");
  co_return source;
}

Reply copy_reply(const char* root, const Record& record, std::int64_t mtime) {
  return Document(root)
      .add("ETag", record.quoted_etag())
      .add("LastModified", write_time(mtime))
      .add_checksum(record.checksum)
      .reply();
}

/// The copy gets the kind of checksum that `wish` has. `root` names the root element of the answer.
Outcome store_copy(Call* call, Object source, Key key, NewObject wish, const char* root) {
  MENDFS_CO_TRY(const ByteRange range, copy_range_of(call->head.field("x-amz-copy-source-range"), source.size()));
  std::unique_ptr<ByteSource> bytes = std::make_unique<TextSource>("");
  if (source.file) bytes = std::make_unique<FileSource>(call->tree, std::move(*source.file), range.offset, range.size);
  Payload payload;
  payload.checksum.algorithm = wish.record.checksum.algorithm;
  Body body(call->tree.loop(), call->threads, *bytes, std::move(payload));
  MENDFS_CO_TRY(const Object copy, co_await put_object_or_part(call, std::move(key), body, std::move(wish)));
  co_return copy_reply(root, copy.record, copy.attributes.mtime);
}

Outcome copy_object(Call* call, ObjectName from, Key key, NewObject wish) {
  const Head& head = call->head;
  if (head.field("x-amz-copy-source-range")) co_return fault(kInvalidArgument, "x-amz-copy-source-range is for parts");
  MENDFS_CO_TRY(const Checksum asked, checksum_in(head));
  MENDFS_CO_TRY(Object source, co_await open_source(call, from));
  const bool has_new_metadata = replaces(head, "x-amz-metadata-directive");
  if (!has_new_metadata) wish.record.metadata = source.record.metadata;
  if (!replaces(head, "x-amz-tagging-directive")) wish.record.tags = source.record.tags;
  wish.record.checksum.algorithm = asked.algorithm ? asked.algorithm : source.record.checksum.algorithm;
  const bool has_same_sum = wish.record.checksum.algorithm == source.record.checksum.algorithm;
  if (from.bucket == head.bucket && from.key == head.key && !source.is_old && has_same_sum) {
    if (!has_new_metadata && !from.version_id)
      co_return fault(kInvalidRequest, "a copy of an object onto itself must replace its metadata");
    // This is how clients change metadata. No byte has to move, unless the log is to decide a condition.
    if (!wish.condition.is_given()) {
      Record record = source.record;
      record.metadata = std::move(wish.record.metadata);
      record.tags = std::move(wish.record.tags);
      MENDFS_CO_TRY_VOID(co_await call->objects.rewrite(&source, std::move(record)));
      co_return copy_reply("CopyObjectResult", source.record, source.attributes.mtime);
    }
  }
  co_return co_await store_copy(call, std::move(source), std::move(key), std::move(wish), "CopyObjectResult");
}

Outcome copy_part(Call* call, ObjectName from, Key key, NewObject wish) {
  MENDFS_CO_TRY(Object source, co_await open_source(call, std::move(from)));
  co_return co_await store_copy(call, std::move(source), std::move(key), std::move(wish), "CopyPartResult");
}

Task<Result<void>> replace_tags(Call* call, Fields tags) {
  MENDFS_CO_TRY(const Object object, co_await call->open_object());
  Record record = object.record;
  record.tags = std::move(tags);
  co_return co_await call->objects.rewrite(&object, std::move(record));
}

Task<Result<void>> delete_one(Call* call, Deletions::Object object) {
  MENDFS_CO_TRY_VOID(check_version(object.version_id));
  Result<Key> key = key_of(call->head.bucket, object.key);
  if (failed_with(key, kKeyTooLong)) co_return key.error();
  if (!key) co_return Result<void>{};  // no object has it
  Condition condition;
  if (object.etag) condition.if_match = in_quotes(*object.etag);
  co_return co_await call->versions.remove(std::move(*key), object.version_id, std::move(condition));
}

/// Returns the kind of checksum that an upload is begun with.
Result<Checksum> checksum_for_upload(const Head& head) {
  MENDFS_TRY(Checksum checksum, checksum_in(head));
  checksum.value.clear();
  const std::optional<std::string> type = head.field("x-amz-checksum-type");
  checksum.is_composite =
      type ? *type == "COMPOSITE" : checksum.algorithm && checksum.algorithm != Algorithm::Crc64Nvme;
  if (type && (!checksum.algorithm || *type != type_of(checksum)))
    return fault(kInvalidRequest,
                 "x-amz-checksum-type is COMPOSITE or FULL_OBJECT, and needs x-amz-checksum-algorithm");
  return checksum;
}

Task<Result<Object>> join_parts(Call* call, Key key, Completion completion) {
  MENDFS_CO_TRY(Upload upload, co_await call->find_upload());
  co_return co_await call->multipart.complete(std::move(upload), std::move(key), std::move(completion));
}

std::string url_of_object(const Call& call) {
  const Head& head = call.head;
  if (!call.given_url.empty()) return call.given_url + encode_path("/" + head.bucket + "/" + head.key);
  const Request& request = call.exchange.request();
  return (request.is_encrypted ? "https://" : "http://") + request.find("Host").value_or(to_string(request.own)) +
         encode_path(decode_percent(head.path).value_or(""));
}

Outcome complete_upload(Call* call, Key key, Completion completion) {
  const Result<Object> joined = co_await join_parts(call, key, completion);
  Record record;
  if (joined) {
    record = joined->record;
  } else {
    // The client may have sent the same request before, and that has taken the parts away, perhaps just now.
    if (joined.code() == ErrorCode::Unavailable) co_return joined.error();
    std::string id = call->head.parameter("uploadId").value_or("");
    Result<Object> object = co_await call->multipart.find_completed(std::move(key), std::move(id), &completion);
    if (!object) co_return failed_with(object, kNoSuchUpload) ? joined.error() : object.error();
    record = std::move(object->record);
  }
  Document document("CompleteMultipartUploadResult");
  const Head& head = call->head;
  document.add("Location", url_of_object(*call)).add("Bucket", head.bucket).add("Key", head.key);
  document.add("ETag", record.quoted_etag()).add_checksum(record.checksum);
  if (record.checksum.algorithm) document.add("ChecksumType", type_of(record.checksum));
  co_return document.reply();
}

}  // namespace

Outcome answer_put_object(Call& call) {
  const Head& head = call.head;
  MENDFS_CO_TRY(Key key, new_key_of(head.bucket, head.key));
  NewObject wish;
  MENDFS_CO_TRY(wish.record, record_in(head));
  wish.condition = call.condition();
  if (const std::optional<std::string> source = head.field("x-amz-copy-source")) {
    MENDFS_CO_TRY(ObjectName from, copy_source_of(*source));
    Outcome work = copy_object(&call, std::move(from), std::move(key), std::move(wish));
    co_return co_await answer_slowly(call.tree.loop(), call.exchange, call.request_id, std::move(work));
  }
  MENDFS_CO_TRY(Payload payload, payload_of(head));
  co_return co_await store_body(&call, std::move(key), std::move(payload), std::move(wish));
}

Outcome answer_put_tags(Call& call) {
  MENDFS_CO_TRY(const std::string xml, co_await call.read_text());
  MENDFS_CO_TRY(Fields tags, parse_tags(xml));
  MENDFS_CO_TRY_VOID(co_await replace_tags(&call, std::move(tags)));
  co_return Reply();
}

Outcome answer_delete_tags(Call& call) {
  MENDFS_CO_TRY_VOID(co_await replace_tags(&call, Fields()));
  co_return Reply{204, {}, ""};
}

Outcome answer_delete_object(Call& call) {
  Deletions::Object object{call.head.key, call.head.parameter("versionId"), call.head.field("if-match")};
  MENDFS_CO_TRY_VOID(co_await delete_one(&call, std::move(object)));
  co_return Reply{204, {}, ""};
}

Outcome answer_delete_objects(Call& call) {
  MENDFS_CO_TRY(const std::string xml, co_await call.read_text());
  MENDFS_CO_TRY(const Deletions deletions, parse_deletions(xml));
  std::vector<Task<Result<void>>> work;
  work.reserve(deletions.objects.size());
  for (const Deletions::Object& object : deletions.objects) work.push_back(delete_one(&call, object));
  const std::vector<Result<void>> results = co_await side_by_side(call.tree.loop(), std::move(work));
  Document document("DeleteResult");
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Deletions::Object& object = deletions.objects[i];
    // A key that XML cannot hold would make the client take the whole answer for a failure.
    if (results[i] && (deletions.is_quiet || !fits_xml(object.key))) continue;
    document.open(results[i] ? "Deleted" : "Error").add("Key", object.key);
    if (object.version_id) document.add("VersionId", *object.version_id);
    if (!results[i]) {
      const Failure failure = failure_of(results[i].error());
      document.add("Code", failure.code).add("Message", failure.sentence);
    }
    document.close();
  }
  co_return document.reply();
}

Outcome answer_create_upload(Call& call) {
  const Head& head = call.head;
  MENDFS_CO_TRY(Key key, new_key_of(head.bucket, head.key));
  MENDFS_CO_TRY(Record record, record_in(head));
  MENDFS_CO_TRY(record.checksum, checksum_for_upload(head));
  record.key = head.key;
  MENDFS_CO_TRY(const std::string id, co_await call.multipart.begin(std::move(key), record));
  Reply reply = Document("InitiateMultipartUploadResult")
                    .add("Bucket", head.bucket)
                    .add("Key", head.key)
                    .add("UploadId", id)
                    .reply();
  if (!record.checksum.algorithm) co_return reply;
  co_return std::move(reply)
      .with("x-amz-checksum-algorithm", name_of(*record.checksum.algorithm))
      .with("x-amz-checksum-type", type_of(record.checksum));
}

Outcome answer_put_part(Call& call) {
  const std::uint64_t number = number_of(call.head.parameter("partNumber").value_or("")).value_or(0);
  if (number == 0 || number > kPartNumberMax) co_return fault(kInvalidArgument, "partNumber is from 1 to 10000");
  MENDFS_CO_TRY(const Upload upload, co_await call.find_upload());
  Key key = upload.key_of_part(static_cast<std::uint32_t>(number));
  NewObject wish;
  wish.folders = Folders::None;
  wish.allowance = [&] { return call.multipart.allowance_for_part(&upload, static_cast<std::uint32_t>(number)); };
  const std::optional<Algorithm> algorithm = wish.record.checksum.algorithm = upload.record.checksum.algorithm;
  Result<Reply> reply = Reply();
  if (const std::optional<std::string> source = call.head.field("x-amz-copy-source")) {
    MENDFS_CO_TRY(ObjectName from, copy_source_of(*source));
    Outcome work = copy_part(&call, std::move(from), std::move(key), std::move(wish));
    reply = co_await answer_slowly(call.tree.loop(), call.exchange, call.request_id, std::move(work));
  } else {
    MENDFS_CO_TRY(Payload payload, payload_of(call.head));
    if (!payload.checksum.algorithm) payload.checksum.algorithm = algorithm;
    if (algorithm && payload.checksum.algorithm != algorithm)
      co_return fault(kInvalidRequest, "the upload was begun with another kind of checksum");
    reply = co_await store_body(&call, std::move(key), std::move(payload), std::move(wish));
  }
  // The upload may have been aborted meanwhile.
  if (reply.code() == ErrorCode::NotFound || reply.code() == ErrorCode::StaleHandle)
    MENDFS_CO_TRY_VOID(co_await call.find_upload());
  co_return reply;
}

Outcome answer_complete_upload(Call& call) {
  MENDFS_CO_TRY(Key key, new_key_of(call.head.bucket, call.head.key));
  MENDFS_CO_TRY(Payload payload, payload_of(call.head));
  Completion completion;
  // Here a checksum in the head is that of the object.
  if (!payload.has_trailer) completion.checksum = std::exchange(payload.checksum, Checksum());
  if (const std::optional<std::string> size = call.head.field("x-amz-mp-object-size")) {
    completion.size = number_of(*size);
    if (!completion.size) co_return fault(kInvalidArgument, "x-amz-mp-object-size is no number");
  }
  completion.condition = call.condition();
  MENDFS_CO_TRY(const std::string xml, co_await call.read_text(std::move(payload)));
  MENDFS_CO_TRY(completion.parts, parse_part_list(xml));
  Outcome work = complete_upload(&call, std::move(key), std::move(completion));
  co_return co_await answer_slowly(call.tree.loop(), call.exchange, call.request_id, std::move(work));
}

Outcome answer_abort_upload(Call& call) {
  MENDFS_CO_TRY(Upload upload, co_await call.find_upload());
  MENDFS_CO_TRY_VOID(co_await call.multipart.abort(std::move(upload)));
  co_return Reply{204, {}, ""};
}

}  // namespace mendfs::gateway::s3
