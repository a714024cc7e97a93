#include "gateway/s3/wire/chunk_decoder.h"

#include <algorithm>
#include <cstring>

#include "base/text.h"
#include "gateway/s3/wire/fault.h"

namespace mendfs::gateway::s3 {
namespace {

/// The head of a chunk and the trailer have at most so many bytes each.
constexpr std::size_t kChunkTextMax = 1024;
constexpr std::string_view kChunkSignature = "chunk-signature=";

Error not_in_chunks() { return fault(kInvalidRequest, "the body is not in aws-chunked as it says"); }

}  // namespace

Result<std::size_t> ChunkDecoder::decode(std::span<char> bytes) {
  std::size_t kept = 0;
  for (std::size_t at = 0; at < bytes.size();) {
    if (part_ == Part::Data) {
      const std::size_t size = std::min<std::uint64_t>(data_left_, bytes.size() - at);
      if (payload_.has_signed_chunks) hasher_.add({bytes.data() + at, size});
      if (kept != at) std::memmove(bytes.data() + kept, bytes.data() + at, size);
      at += size;
      kept += size;
      data_left_ -= size;
      if (data_left_ == 0) part_ = Part::ChunkEnd;
      continue;
    }
    if (text_.size() == kChunkTextMax) return not_in_chunks();
    text_.push_back(bytes[at++]);
    if (part_ != Part::Trailer && text_.back() == '\n') MENDFS_TRY_VOID(take_line());
  }
  return kept;
}

Result<void> ChunkDecoder::take_line() {
  const std::string line = std::exchange(text_, "");
  if (!line.ends_with("\r\n")) return not_in_chunks();
  std::string_view rest = std::string_view(line).substr(0, line.size() - 2);
  if (part_ == Part::ChunkEnd) {
    part_ = Part::ChunkHead;
    return rest.empty() ? check_chunk() : not_in_chunks();
  }
  const std::optional<std::uint64_t> size = number_of(take_until(rest, ';'), 16);
  if (!size) return not_in_chunks();
  signature_ = rest.starts_with(kChunkSignature) ? rest.substr(kChunkSignature.size()) : "";
  data_left_ = *size;
  part_ = *size > 0 ? Part::Data : Part::Trailer;
  return *size > 0 ? Result<void>{} : check_chunk();
}

Result<void> ChunkDecoder::check_chunk() {
  if (!payload_.has_signed_chunks || signer_.accepts_chunk(hasher_.finish(), signature_)) return {};
  return fault(kSignatureDoesNotMatch, "the signature of a chunk is wrong");
}

Result<std::string> ChunkDecoder::finish() {
  if (part_ != Part::Trailer) return fault(kIncompleteBody, "the body ends before its last chunk");
  const std::string announced = payload_.checksum.algorithm ? field_of(*payload_.checksum.algorithm) : "";
  std::string checksum;
  std::string signature;
  // Clients differ in how they end these lines, and in where they put empty ones.
  std::replace(text_.begin(), text_.end(), '\r', '\n');
  for (std::string_view rest = text_; !rest.empty();) {
    std::string_view value = take_until(rest, '\n');
    if (value.empty()) continue;
    const std::string name = lower_case(take_until(value, ':'));
    const bool is_signature = name == "x-amz-trailer-signature";
    if (!is_signature && !(payload_.has_trailer && name == announced)) return not_in_chunks();
    (is_signature ? signature : checksum) = trimmed(value);
  }
  if (!payload_.has_trailer) return checksum;
  if (checksum.empty()) return fault(kIncompleteBody, "the body ends before its trailer " + announced);
  const std::string hash = hash_of(Algorithm::Sha256, announced + ":" + checksum + "\n");
  if (payload_.has_signed_chunks && !signer_.accepts_trailer(hash, signature))
    return fault(kSignatureDoesNotMatch, "the signature of the trailer is wrong");
  return checksum;
}

}  // namespace mendfs::gateway::s3
