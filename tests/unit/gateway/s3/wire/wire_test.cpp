#include <catch2/catch.hpp>
#include <random>

#include "tests/fuzz/s3_parsers.h"

namespace mendfs::gateway::s3 {
namespace {

// The signatures are those of the examples in Amazon's reference.
constexpr const char* kExampleSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
constexpr std::int64_t kExampleTime = 1'369'353'600;
constexpr const char* kExampleGet =
    "GET /test.txt\nHost:examplebucket.s3.amazonaws.com\nRange:bytes=0-9\nx-amz-date:20130524T000000Z\n"
    "x-amz-content-sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855\n"
    "Authorization:AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/s3/aws4_request,"
    "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
    "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41\n";
constexpr const char* kExampleUrl =
    "GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3"
    "%2Faws4_request&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host"
    "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404\n"
    "Host:examplebucket.s3.amazonaws.com\n";
constexpr const char* kExampleWithTrailer =
    "PUT /examplebucket/chunkObject.txt\nHost:s3.amazonaws.com\nx-amz-date:20130524T000000Z\n"
    "x-amz-storage-class:REDUCED_REDUNDANCY\nx-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER\n"
    "Content-Encoding:aws-chunked\nx-amz-decoded-content-length:66560\nx-amz-trailer:x-amz-checksum-crc32c\n"
    "Authorization:AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/s3/aws4_request, SignedHeaders=content-encoding;"
    "host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer, "
    "Signature=106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e\n";
constexpr const char* kUnsignedChunks =
    "PUT /b/k\nx-amz-content-sha256:STREAMING-UNSIGNED-PAYLOAD-TRAILER\nx-amz-trailer:x-amz-checksum-crc32\n";

std::string example_chunks() {
  return "10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" +
         std::string(65536, 'a') +
         "\r\n400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" +
         std::string(1024, 'a') +
         "\r\n0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n"
         "x-amz-checksum-crc32c:sOO8/Q==\r\n"
         "x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n";
}

template <class T>
std::string code_of(const Result<T>& result) {
  return result ? "ok" : failure_of(result.error()).code;
}

std::string with(std::string text, const std::string& old, const std::string& other) {
  return text.replace(text.find(old), old.size(), other);
}

Head head_in(std::string_view text) { return *head_of(take_request(text)); }

Result<Signer> signer_of(const std::string& text, std::int64_t seconds_later = 0) {
  MENDFS_TRY(const Claim claim, claim_of(head_in(text), kExampleTime + seconds_later));
  return verify(head_in(text), claim, kExampleSecret);
}

Result<std::string> decoded(const std::string& head, const std::string& body, std::size_t piece_size = 1000) {
  const Result<Signer> signer = signer_of(head);
  MENDFS_TRY(Payload payload, payload_of(head_in(head)));
  return decode_in_pieces({std::move(payload), signer ? *signer : Signer()}, body, piece_size);
}

TEST_CASE("a fault has its status and its code apart from its sentence", "[s3]") {
  const Error error = fault(kNoSuchBucket, "There is none.");
  CHECK(error.message == "There is none.");
  CHECK(failure_of(error).status == 404);
  CHECK(failure_of(error).code == "NoSuchBucket");
  CHECK(failure_of({ErrorCode::Refused, "S3 404 NoSuchKey is a file's name"}).status == 500);
  CHECK(failure_of({ErrorCode::Unavailable, Reason::TakenOut, "away"}).status == 503);
}

TEST_CASE("a signature holds for its request and its time alone", "[s3]") {
  CHECK(code_of(signer_of(kExampleGet)) == "ok");
  CHECK(code_of(signer_of(with(kExampleGet, "test.txt", "%74est.txt"), 900)) == "ok");
  CHECK(code_of(signer_of(kExampleGet, 901)) == "RequestTimeTooSkewed");
  CHECK(code_of(signer_of(kExampleGet, -901)) == "RequestTimeTooSkewed");
  CHECK(code_of(signer_of(with(kExampleGet, "0-9", "0-8"))) == "SignatureDoesNotMatch");
  CHECK(code_of(signer_of(with(kExampleGet, "txt", "txt?acl"))) == "SignatureDoesNotMatch");
  CHECK(code_of(signer_of(with(kExampleGet, "Range", "x-amz-copy-source:b/k\nRange"))) == "AccessDenied");
  CHECK(code_of(signer_of(with(kExampleGet, "/s3/", "/iam/"))) == "AuthorizationHeaderMalformed");
  CHECK(code_of(signer_of("GET /\nAuthorization:AWS key:c2ln\n")) == "InvalidRequest");
  CHECK(code_of(signer_of("GET /\n")) == "AccessDenied");

  CHECK(code_of(signer_of(kExampleUrl, 86399)) == "ok");
  CHECK(code_of(signer_of(kExampleUrl, 86400)) == "AccessDenied");
  CHECK(code_of(signer_of(with(kExampleUrl, "86400", "99999"))) == "SignatureDoesNotMatch");
  CHECK(code_of(signer_of(with(kExampleUrl, "86400", "604801"))) == "AccessDenied");
  CHECK(code_of(signer_of(with(kExampleUrl, "GET", "PUT"))) == "SignatureDoesNotMatch");
}

TEST_CASE("with a bucket in the host name the whole path is the key", "[s3]") {
  const auto bucket_and_key = [](std::string_view text) {
    const Result<Head> head = head_of(take_request(text), {"s3.example.org"});
    REQUIRE(head.ok());
    return head->bucket + " " + head->key;
  };
  CHECK(bucket_and_key("PUT /a/k\nHost:photos.s3.example.org:9000\n") == "photos a/k");
  CHECK(bucket_and_key("GET /\nHost:photos.s3.example.org\n") == "photos ");
  CHECK(bucket_and_key("PUT /a/k\nHost:s3.example.org\n") == "a k");
}

TEST_CASE("signed chunks and their trailer are verified", "[s3]") {
  const std::string body = example_chunks();
  for (const std::size_t piece_size : {1, 1000, 1 << 20})
    CHECK(*decoded(kExampleWithTrailer, body, piece_size) == std::string(66560, 'a') + "sOO8/Q==");
  // As MinIO's library ends the lines.
  CHECK(code_of(decoded(kExampleWithTrailer, with(body, "==\r\n", "==\n\r\n"))) == "ok");
  CHECK(code_of(decoded(kExampleWithTrailer, with(body, "aaaa", "aaab"))) == "SignatureDoesNotMatch");
  CHECK(code_of(decoded(kExampleWithTrailer, with(body, "2ca2", "2ca3"))) == "SignatureDoesNotMatch");
  CHECK(code_of(decoded(kExampleWithTrailer, with(body, "sOO8", "sOO9"))) == "SignatureDoesNotMatch");
  CHECK(code_of(decoded(kExampleWithTrailer, body.substr(0, 65626))) == "IncompleteBody");
}

TEST_CASE("what is not in chunks as it says is refused", "[s3]") {
  CHECK(*decoded(kUnsignedChunks, "2\r\nab\r\n1\r\nc\r\n0\r\nx-amz-checksum-crc32:SUM\r\n\r\n") == "abcSUM");
  CHECK(code_of(decoded(kUnsignedChunks, "2\r\nab\r\n0\r\n\r\n")) == "IncompleteBody");
  for (const std::string& body :
       {std::string("2\r\nabc\r\n0\r\n"), std::string("-1\r\n"), std::string(2000, '0'),
        std::string("10000000000000000\r\n"), std::string("0\r\nx-amz-checksum-sha1:SUM\r\n")})
    CHECK(code_of(decoded(kUnsignedChunks, body)) == "InvalidRequest");
  CHECK(code_of(decoded(with(kUnsignedChunks, "UNSIGNED", "AWS4-ECDSA-P256-SHA256"), "")) == "NotImplemented");
}

TEST_CASE("each checksum has its check value, however its bytes come", "[s3]") {
  const std::pair<Algorithm, const char*> sums[] = {{Algorithm::Crc32, "cbf43926"},
                                                    {Algorithm::Crc32c, "e3069283"},
                                                    {Algorithm::Crc64Nvme, "ae8b14860a799888"},
                                                    {Algorithm::Md5, "25f9e794323b453885f5181f1b624d0b"},
                                                    {Algorithm::Sha1, "f7c3bc1d808e04732adf679965ccc34ca7ae3441"}};
  for (const auto& sum : sums) {
    Hasher hasher(sum.first);
    for (int round = 0; round < 2; ++round) {
      for (const char* piece : {"1234", "", "56789"}) hasher.add(piece);
      CHECK(to_hex(hasher.finish()) == sum.second);
    }
  }
}

TEST_CASE("a key is the path of a file in its bucket", "[s3]") {
  CHECK(key_of("b", "a/b c")->path == std::vector<std::string>{"b", "a", "b c"});
  CHECK(key_of("b", "a/")->is_folder);
  CHECK(as_key("caf\xE9 \u00E9") == "caf\U0010FEE9 \u00E9");
  for (const std::string name : {"caf\xE9", "\x80\xFF", "\xED\xA0\x80", "\xF4\x8F\xBB", "\U0010FEE9", "\U0010FF00"})
    CHECK(new_key_of("b", as_key(name))->path.back() == name);
  CHECK(code_of(key_of("b", "\U0010FEC3\U0010FEA9")) == "InvalidArgument");  // a second key for "\u00E9"
  for (const char* key :
       {"a//b", "/a", "/", "a//", "../x", "a/./b", ".s3-uploads/x", "a/.upload-0123456789abcdef", "\xe9"})
    CHECK(code_of(new_key_of("b", key)) == "InvalidArgument");
  CHECK(code_of(new_key_of("b", std::string(256, 'a'))) == "KeyTooLongError");
  for (const char* name : {"", "..", ".hidden", "a b"}) CHECK_FALSE(is_bucket_name(name));
}

TEST_CASE("a record vouches only for the bytes that it was made for", "[s3]") {
  Record record;
  record.content = "1-1";
  record.etag = "md5";
  record.checksum = {Algorithm::Crc32, "AAAAAA==", false};
  record.metadata = {
      {"content-type", "a&b=c"}, {"x-amz-meta-md5chksum", "x"}, {"content-length", "1"}, {"x-amz-meta-a\r\nb", ""}};
  record.tags = {{"a b", "+"}};
  const Record same = read_record(write_record(record), "1-1");
  CHECK(same.etag == "md5");
  CHECK(same.checksum.value == "AAAAAA==");
  CHECK(same.metadata == Fields{{"content-type", "a&b=c"}, {"x-amz-meta-md5chksum", "x"}});
  const Record edited = read_record(write_record(record), "1-2");
  CHECK(edited.etag == "1-2");
  CHECK(edited.checksum.value.empty());
  CHECK(edited.metadata == Fields{{"content-type", "a&b=c"}});
  CHECK(edited.tags == record.tags);

  const std::string most = write_parts(std::vector<PartSummary>(kPartNumberMax, {kPartSizeMax, "AAAAAA=="}));
  CHECK(most.size() <= 65536);
  CHECK(read_parts(most, kPartSizeMax * kPartNumberMax).size() == kPartNumberMax);
  CHECK(read_parts(most, 1).empty());
}

TEST_CASE("a record has the size of encoded bytes, and one without a size is still read", "[s3]") {
  Record record;
  record.size = 5;
  record.metadata = {{"content-encoding", "br"}};
  CHECK(read_record(write_record(record), "").size.value_or(0) == 5);

  record.size.reset();
  const Record without_size = read_record(write_record(record), "");
  CHECK_FALSE(without_size.size.has_value());
  CHECK(without_size.metadata == record.metadata);
}

TEST_CASE("fields that ask for what is not there are refused", "[s3]") {
  CHECK(code_of(check_fields(head_in("PUT /b/k\nx-amz-acl:private\nx-amz-storage-class:STANDARD\nX-Amz-Meta-A:b"))) ==
        "ok");
  for (const std::string field :
       {"x-amz-acl:public-read", "x-amz-server-side-encryption:AES256", "x-amz-object-lock-mode:COMPLIANCE",
        "x-amz-write-offset-bytes:0", "content-range:bytes 1-1/3", "x-amz-acl:private acl=bucket-owner-full-control"})
    CHECK(code_of(check_fields(head_in("PUT /b/k\n" + field))) == "NotImplemented");
}

TEST_CASE("requests that are nearly right harm no parser", "[s3]") {
  const std::string seeds[] = {
      kExampleGet,
      kExampleUrl,
      std::string(kUnsignedChunks) + "\n2\r\nab\r\n0\r\nx-amz-checksum-crc32:SUM\r\n\r\n",
      ("PUT /b/a/b/\nx-amz-copy-source:/b/k?versionId=null\nx-amz-copy-source-range:bytes=0-9\nx-amz-tagging:a=b\n\n"
       "content=1-1&algorithm=SHA1&field.expires=1&tag.a=b"),
      ("POST /b/k\n\n"
       "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>a</ETag><Checksum>b</Checksum></Part>"
       "</CompleteMultipartUpload>"),
      "POST /b\n\n<Delete><Object><Key>a</Key></Object></Delete>"};
  std::mt19937 random(1);
  for (int round = 0; round < 3000; ++round) {
    std::string text = seeds[round % std::size(seeds)];
    const std::string other = text.substr(random() % text.size(), random() % 4);
    text.replace(random() % text.size(), random() % 4,
                 round % 5 == 0 ? std::string(1, static_cast<char>(random())) : other);
    REQUIRE_NOTHROW(parse_as_request(text));
  }
}

}  // namespace
}  // namespace mendfs::gateway::s3
