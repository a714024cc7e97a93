#include "gateway/s3/wire/hasher.h"

#include <isa-l/crc.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <boost/crc.hpp>
#include <cstdint>

#include "base/text.h"
#include "gateway/s3/wire/text.h"

namespace mendfs::gateway::s3 {
namespace {

/// ISA-L has this CRC only from version 2.31 on.
using Crc64Nvme = boost::crc_optimal<64, 0xad93d23594c93659, ~std::uint64_t{0}, ~std::uint64_t{0}, true, true>;

std::string big_endian(std::uint64_t value, std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = 0; i < size; ++i) bytes[size - 1 - i] = static_cast<char>(value >> (8 * i));
  return bytes;
}

const EVP_MD* digest_for(Algorithm algorithm) {
  if (algorithm == Algorithm::Md5) return ::EVP_md5();
  if (algorithm == Algorithm::Sha1) return ::EVP_sha1();
  return algorithm == Algorithm::Sha256 ? ::EVP_sha256() : nullptr;
}

}  // namespace

std::string name_of(Algorithm algorithm) {
  constexpr std::array kNames{"MD5", "CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"};
  return kNames[static_cast<std::size_t>(algorithm)];
}

std::string field_of(Algorithm algorithm) { return "x-amz-checksum-" + lower_case(name_of(algorithm)); }

std::optional<Algorithm> algorithm_named(std::string_view name) {
  for (const Algorithm algorithm : kChecksumAlgorithms)
    if (lower_case(name_of(algorithm)) == lower_case(name)) return algorithm;
  return std::nullopt;
}

struct Hasher::State {
  Algorithm algorithm = Algorithm::Md5;
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> digest{nullptr, &::EVP_MD_CTX_free};  // none: it is a CRC
  std::uint32_t crc32 = 0;
  Crc64Nvme crc64;
};

Hasher::Hasher(Algorithm algorithm) : state_(std::make_unique<State>()) {
  state_->algorithm = algorithm;
  if (digest_for(algorithm) == nullptr) return;
  state_->digest.reset(::EVP_MD_CTX_new());
  ::EVP_DigestInit_ex(state_->digest.get(), digest_for(algorithm), nullptr);
}

Hasher::~Hasher() = default;

void Hasher::add(std::string_view bytes) {
  if (bytes.empty()) return;
  State& state = *state_;
  auto* data = reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data()));
  if (state.digest)
    ::EVP_DigestUpdate(state.digest.get(), data, bytes.size());
  else if (state.algorithm == Algorithm::Crc32)
    state.crc32 = ::crc32_gzip_refl(state.crc32, data, bytes.size());
  else if (state.algorithm == Algorithm::Crc32c)
    state.crc32 = ~::crc32_iscsi(data, static_cast<int>(bytes.size()), ~state.crc32);
  else
    state.crc64.process_bytes(data, bytes.size());
}

std::string Hasher::finish() {
  State& state = *state_;
  if (state.digest) {
    std::string sum(EVP_MAX_MD_SIZE, '\0');
    unsigned size = 0;
    ::EVP_DigestFinal_ex(state.digest.get(), reinterpret_cast<unsigned char*>(sum.data()), &size);
    ::EVP_DigestInit_ex(state.digest.get(), nullptr, nullptr);
    sum.resize(size);
    return sum;
  }
  const bool is_long = state.algorithm == Algorithm::Crc64Nvme;
  std::string sum = is_long ? big_endian(state.crc64.checksum(), 8) : big_endian(state.crc32, 4);
  state.crc32 = 0;
  state.crc64.reset();
  return sum;
}

std::string hash_of(Algorithm algorithm, std::string_view bytes) {
  Hasher hasher(algorithm);
  hasher.add(bytes);
  return hasher.finish();
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
  std::string sum(32, '\0');
  ::HMAC(::EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()),
         text.size(), reinterpret_cast<unsigned char*>(sum.data()), nullptr);
  return sum;
}

bool is_same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && ::CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace mendfs::gateway::s3
