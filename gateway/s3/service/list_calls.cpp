#include <utility>

#include "base/text.h"
#include "gateway/s3/service/call.h"
#include "gateway/s3/store/listing.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::uint32_t kKeysPerPageMax = 1000;

/// Holds what all listings are asked, and how they answer.
struct ListForm {
  ListQuery query;
  bool is_encoded = false;

  std::string shown(const std::string& key) const { return is_encoded ? encode_path(key) : key; }
  void add_head(Document& document, bool is_truncated) const {
    if (!query.delimiter.empty()) document.add("Delimiter", shown(query.delimiter));
    if (is_encoded) document.add("EncodingType", "url");
    document.add_flag("IsTruncated", is_truncated);
  }
  void add_prefixes(Document& document, const ListPage& page) const {
    for (const Listed& entry : page.entries)
      if (entry.is_prefix) document.open("CommonPrefixes").add("Prefix", shown(entry.key)).close();
  }
};

Result<ListForm> list_form_of(const Head& head, const char* count_name, const char* marker_name) {
  ListForm form;
  form.query.bucket = head.bucket;
  form.query.prefix = head.parameter("prefix").value_or("");
  form.query.delimiter = head.parameter("delimiter").value_or("");
  form.query.after = head.parameter(marker_name).value_or("");
  form.query.goes_on = true;
  MENDFS_TRY(form.query.count_max, count_of(head.parameter(count_name), kKeysPerPageMax));
  const std::string encoding = head.parameter("encoding-type").value_or("");
  form.is_encoded = encoding == "url";
  if (!form.is_encoded && !encoding.empty()) return fault(kInvalidArgument, "the only encoding-type is url");
  return form;
}

enum class Shown { Plain, WithOwners };

void add_listed(const Call& call, const Listed& entry, Document& document, Shown shown) {
  document.add("ETag", entry.etag).add_number("Size", entry.size);
  if (shown == Shown::WithOwners) call.add_user(document);
  document.add("StorageClass", "STANDARD");
}

Reply page_reply(const Call& call, const ListForm& form, const ListPage& page, Document& document, Shown shown) {
  document.add("Name", form.query.bucket).add_number("MaxKeys", form.query.count_max);
  form.add_head(document, page.is_truncated);
  for (const Listed& entry : page.entries) {
    if (entry.is_prefix) continue;
    document.open("Contents").add("Key", form.shown(entry.key)).add("LastModified", write_time(entry.mtime));
    add_listed(call, entry, document, shown);
    document.close();
  }
  form.add_prefixes(document, page);
  return document.reply();
}

void add_version(const Call& call, const ListForm& form, const Version& version, Document& document) {
  const Listed& entry = version.listed;
  document.open(version.is_delete_marker ? "DeleteMarker" : "Version").add("Key", form.shown(entry.key));
  document.add("VersionId", entry.version_id).add_flag("IsLatest", version.is_latest);
  document.add("LastModified", write_fine_time(entry.mtime));
  if (version.is_delete_marker)
    call.add_user(document);
  else
    add_listed(call, entry, document, Shown::WithOwners);
  document.close();
}

}  // namespace

Outcome answer_list_objects(Call& call) {
  MENDFS_CO_TRY(const ListForm form, list_form_of(call.head, "max-keys", "marker"));
  MENDFS_CO_TRY(const ListPage page, co_await list_page(call.tree, call.folders, call.records, form.query));
  Document document("ListBucketResult");
  // In version 1 of the listing, clients do not decode the prefix.
  document.add("Prefix", form.query.prefix).add("Marker", form.shown(form.query.after));
  if (page.is_truncated) document.add("NextMarker", form.shown(page.entries.back().key));
  co_return page_reply(call, form, page, document, Shown::WithOwners);
}

Outcome answer_list_objects_v2(Call& call) {
  if (call.head.parameter("list-type") != "2") co_return fault(kInvalidArgument, "the only list-type is 2");
  MENDFS_CO_TRY(ListForm form, list_form_of(call.head, "max-keys", "start-after"));
  Document document("ListBucketResult");
  if (!form.query.after.empty()) document.add("StartAfter", form.shown(form.query.after));
  const std::optional<std::string> token = call.head.parameter("continuation-token");
  const std::optional<std::string> last = from_base64(token.value_or(""));
  if (!last) co_return fault(kInvalidArgument, "this is no continuation-token that was given");
  form.query.goes_on = !last->empty();
  if (form.query.goes_on) form.query.after = *last;
  MENDFS_CO_TRY(const ListPage page, co_await list_page(call.tree, call.folders, call.records, form.query));
  document.add("Prefix", form.shown(form.query.prefix)).add_number("KeyCount", page.entries.size());
  if (token) document.add("ContinuationToken", *token);
  if (page.is_truncated) document.add("NextContinuationToken", to_base64(page.entries.back().key));
  const bool has_owners = lower_case(call.head.parameter("fetch-owner").value_or("")) == "true";
  co_return page_reply(call, form, page, document, has_owners ? Shown::WithOwners : Shown::Plain);
}

Outcome answer_list_versions(Call& call) {
  MENDFS_CO_TRY(const ListForm form, list_form_of(call.head, "max-keys", "key-marker"));
  const std::string after_id = call.head.parameter("version-id-marker").value_or("");
  if (!after_id.empty()) MENDFS_CO_TRY_VOID(check_version(after_id));
  MENDFS_CO_TRY(const VersionPage page, co_await call.versions.list(call.folders, call.trashed, form.query, after_id));
  Document document("ListVersionsResult");
  document.add("Prefix", form.shown(form.query.prefix)).add("KeyMarker", form.shown(form.query.after));
  document.add("VersionIdMarker", after_id);
  if (page.is_truncated) {
    const Listed& last = page.entries.back().listed;
    document.add("NextKeyMarker", form.shown(last.key)).add("NextVersionIdMarker", last.version_id);
  }
  document.add("Name", form.query.bucket).add_number("MaxKeys", form.query.count_max);
  form.add_head(document, page.is_truncated);
  ListPage prefixes;
  for (const Version& version : page.entries) {
    if (version.listed.is_prefix)
      prefixes.entries.push_back(version.listed);
    else
      add_version(call, form, version, document);
  }
  form.add_prefixes(document, prefixes);
  co_return document.reply();
}

Outcome answer_list_uploads(Call& call) {
  MENDFS_CO_TRY(const ListForm form, list_form_of(call.head, "max-uploads", "key-marker"));
  MENDFS_CO_TRY(const std::vector<Upload> uploads, co_await call.multipart.list(call.head.bucket));
  const ListQuery& query = form.query;
  const std::string after_id = call.head.parameter("upload-id-marker").value_or("");
  Document document("ListMultipartUploadsResult");
  document.add("Bucket", query.bucket)
      .add("Prefix", form.shown(query.prefix))
      .add_number("MaxUploads", query.count_max);
  document.add("KeyMarker", form.shown(query.after)).add("UploadIdMarker", after_id);
  ListPage page;
  std::string last_id;
  for (const Upload& upload : uploads) {
    if (!upload.record.key.starts_with(query.prefix)) continue;
    const std::optional<std::string> common = common_prefix(upload.record.key, query.prefix, query.delimiter);
    Listed entry;
    entry.key = common.value_or(upload.record.key);
    entry.is_prefix = common.has_value();
    const bool follows_in_key = !common && entry.key == query.after && !after_id.empty() && upload.id > after_id;
    if (entry.key <= query.after && !follows_in_key) continue;
    if (common && !page.entries.empty() && page.entries.back().key == entry.key) continue;
    if (page.entries.size() == query.count_max) {
      page.is_truncated = query.count_max > 0;
      break;
    }
    page.entries.push_back(std::move(entry));
    last_id = common ? "" : upload.id;
    if (common) continue;
    document.open("Upload").add("Key", form.shown(upload.record.key)).add("UploadId", upload.id);
    call.add_user(document, "Initiator");
    call.add_user(document);
    document.add("StorageClass", "STANDARD").add("Initiated", write_time(upload.begun())).close();
  }
  form.add_prefixes(document, page);
  form.add_head(document, page.is_truncated);
  if (page.is_truncated)
    document.add("NextKeyMarker", form.shown(page.entries.back().key)).add("NextUploadIdMarker", last_id);
  co_return document.reply();
}

}  // namespace mendfs::gateway::s3
