// The hashes and CRCs that S3 knows. Pure; one thread at a time.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace mendfs::gateway::s3 {

enum class Algorithm { Md5, Crc32, Crc32c, Crc64Nvme, Sha1, Sha256 };
/// A client may choose one of these for the checksum of an object.
inline constexpr std::array kChecksumAlgorithms{Algorithm::Crc32, Algorithm::Crc32c, Algorithm::Crc64Nvme,
                                                Algorithm::Sha1, Algorithm::Sha256};

/// Returns a name such as "CRC32".
std::string name_of(Algorithm algorithm);
/// Returns a name such as "x-amz-checksum-crc32".
std::string field_of(Algorithm algorithm);
/// Finds one of kChecksumAlgorithms by its name, in upper or lower case.
std::optional<Algorithm> algorithm_named(std::string_view name);

class Hasher {
 public:
  explicit Hasher(Algorithm algorithm);
  ~Hasher();
  void add(std::string_view bytes);
  /// Returns the sum of what was added since the last one, as bytes.
  std::string finish();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

std::string hash_of(Algorithm algorithm, std::string_view bytes);
std::string hmac_sha256(std::string_view key, std::string_view text);
/// Compares in constant time, so that nobody learns where the two differ.
bool is_same_secret(std::string_view a, std::string_view b);

}  // namespace mendfs::gateway::s3
