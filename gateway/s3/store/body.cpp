#include "gateway/s3/store/body.h"

#include <algorithm>
#include <utility>

#include "gateway/files/beside_loop.h"
#include "gateway/http/text_source.h"
#include "gateway/s3/wire/fault.h"

namespace mendfs::gateway::s3 {
namespace {

/// Hashing more than this takes longer than asking another core.
constexpr std::size_t kSummedHereMax = 32u << 10;

}  // namespace

Body::Body(Loop& loop, Threads& threads, ByteSource& source, Payload payload, Signer signer)
    : loop_(loop), threads_(threads), source_(source), payload_(std::move(payload)) {
  if (payload_.is_chunked) decoder_ = std::make_shared<ChunkDecoder>(payload_, std::move(signer));
  const auto take = [this](Algorithm algorithm) { hashers_[algorithm] = std::make_shared<Hasher>(algorithm); };
  if (payload_.needs_md5 || payload_.md5) take(Algorithm::Md5);
  if (payload_.sha256) take(Algorithm::Sha256);
  if (payload_.checksum.algorithm) take(*payload_.checksum.algorithm);
}

std::uint64_t Body::size_min() const {
  return decoder_ ? std::max(payload_.size.value_or(0), size_) - size_ : source_.size_min();
}

Task<Result<std::size_t>> Body::decode(Buffer bytes) {
  const bool is_quick = bytes.size() <= kSummedHereMax || !payload_.has_signed_chunks;
  std::function<Result<std::size_t>()> work = [decoder = decoder_, bytes]() mutable {
    return decoder->decode({reinterpret_cast<char*>(bytes.writable().data()), bytes.size()});
  };
  if (is_quick) co_return work();
  co_return co_await beside_loop(loop_, threads_, std::move(work));
}

void Body::begin_sums(const Buffer& bytes) {
  for (const auto& entry : hashers_) {
    if (bytes.size() <= kSummedHereMax) {
      entry.second->add(text_of(bytes));
      continue;
    }
    auto done = make_promise<Unit>(loop_);
    threads_.run([hasher = entry.second, bytes] { hasher->add(text_of(bytes)); },
                 [promise = done.first] { promise.set({}); });
    summing_.push_back(std::move(done.second));
  }
}

Task<void> Body::until_summed() {
  for (const Future<Unit>& done : summing_) (void)co_await done;
  summing_.clear();
}

Task<Result<std::size_t>> Body::read(Buffer room) {
  std::size_t filled = 0;
  while (filled < room.size() && !has_ended_) {
    const Buffer rest = room.slice(filled, room.size() - filled);
    Result<std::size_t> size = co_await source_.read(rest);
    if (size.code() == ErrorCode::Malformed) co_return fault(kIncompleteBody, size.error().message);
    has_ended_ = size && *size < rest.size();
    if (size && decoder_) size = co_await decode(rest.slice(0, *size));
    if (!size) co_return size;
    filled += *size;
  }
  size_ += filled;
  if (size_ > payload_.size.value_or(size_))
    co_return fault(kInvalidRequest, "the body is longer than x-amz-decoded-content-length says");
  co_await until_summed();
  begin_sums(room.slice(0, filled));
  co_return filled;
}

Task<Result<Body::Sums>> Body::finish() {
  MENDFS_ASSERT(has_ended_);
  co_await until_summed();
  if (decoder_) {
    MENDFS_CO_TRY(std::string in_trailer, decoder_->finish());
    if (payload_.has_trailer) payload_.checksum.value = std::move(in_trailer);
  }
  if (size_ < payload_.size.value_or(0))
    co_return fault(kIncompleteBody, "the body is shorter than x-amz-decoded-content-length says");
  std::map<Algorithm, std::string> found;
  for (const auto& entry : hashers_) found[entry.first] = entry.second->finish();
  if (payload_.sha256 && *payload_.sha256 != found[Algorithm::Sha256])
    co_return fault(kContentSha256Mismatch, "the body has another SHA-256 than x-amz-content-sha256 says");
  if (payload_.md5 && *payload_.md5 != found[Algorithm::Md5])
    co_return fault(kBadDigest, "the body has another MD5 than Content-MD5 says");
  Sums sums;
  sums.md5 = found[Algorithm::Md5];
  if (const std::optional<Algorithm> algorithm = payload_.checksum.algorithm) {
    sums.checksum.algorithm = algorithm;
    sums.checksum.value = to_base64(found[*algorithm]);
    if (!payload_.checksum.value.empty() && payload_.checksum.value != sums.checksum.value)
      co_return fault(kBadDigest, "the bytes have another checksum than " + field_of(*algorithm) + " says");
  }
  co_return sums;
}

Task<Result<std::string>> Body::read_all(std::size_t size_max) {
  MENDFS_CO_TRY(std::string text, co_await read_text(*this, size_max));
  MENDFS_CO_TRY_VOID(co_await finish());
  co_return text;
}

}  // namespace mendfs::gateway::s3
