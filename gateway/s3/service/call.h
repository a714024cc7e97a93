// One request whose sender is known, with all that its answer needs; and the operations of S3. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "gateway/files/account.h"
#include "gateway/http/exchange.h"
#include "gateway/s3/store/multipart.h"
#include "gateway/s3/store/sorted_folders.h"
#include "gateway/s3/store/versions.h"

namespace mendfs::gateway::s3 {

/// An operation returns the reply to give, unless the exchange has begun one.
using Outcome = Task<Result<Reply>>;

struct Call {
  Exchange& exchange;
  const std::string& request_id;
  const Head& head;
  const Signer& signer;
  const Account& account;
  Threads& threads;
  Tree& tree;
  Records& records;
  SortedFolders& folders;
  TrashedKeys& trashed;
  Objects& objects;
  KeyVersions& versions;
  Multipart& multipart;
  const std::string& given_url;  // Names::url

  /// Reads all of a small body, and verifies it.
  Task<Result<std::string>> read_text(Payload payload);
  Task<Result<std::string>> read_text();
  /// Opens the object that the path and versionId name.
  Task<Result<Object>> open_object();
  /// Finds the upload that the path and uploadId name.
  Task<Result<Upload>> find_upload();
  /// Reads the fields `prefix` + "if-match" and so on.
  Condition condition(const std::string& prefix = "") const;
  /// Adds an element that names the user.
  void add_user(Document& document, const char* name = "Owner") const;
};

/// Some clients leave the quotes of an ETag out.
std::string in_quotes(const std::string& etag);
/// Adds the fields of an answer that tell a checksum, if it has a value.
void add_checksum_fields(std::vector<Field>& fields, const Checksum& checksum);

// bucket_calls.cpp
Outcome answer_list_buckets(Call& call);
Outcome answer_create_bucket(Call& call);
Outcome answer_head_bucket(Call& call);
Outcome answer_delete_bucket(Call& call);
Outcome answer_get_location(Call& call);
Outcome answer_get_versioning(Call& call);
// These two serve both buckets and objects.
Outcome answer_get_acl(Call& call);
Outcome answer_put_acl(Call& call);

// list_calls.cpp
Outcome answer_list_objects(Call& call);
Outcome answer_list_objects_v2(Call& call);
Outcome answer_list_versions(Call& call);
Outcome answer_list_uploads(Call& call);

// read_calls.cpp
Outcome answer_get_object(Call& call);
Outcome answer_get_attributes(Call& call);
Outcome answer_get_tags(Call& call);
Outcome answer_list_parts(Call& call);

// write_calls.cpp
Outcome answer_put_object(Call& call);
Outcome answer_put_tags(Call& call);
Outcome answer_delete_tags(Call& call);
Outcome answer_delete_object(Call& call);
Outcome answer_delete_objects(Call& call);
Outcome answer_create_upload(Call& call);
Outcome answer_put_part(Call& call);
Outcome answer_complete_upload(Call& call);
Outcome answer_abort_upload(Call& call);

}  // namespace mendfs::gateway::s3
