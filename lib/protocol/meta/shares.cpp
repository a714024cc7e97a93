#include "protocol/meta/shares.h"

#include <algorithm>

#include "block/checksum.h"

namespace mendfs::protocol {

std::string hash_of_token(std::string_view token) {
  const Digest digest = sha256(bytes_of(token));
  return std::string(text_of(digest));
}

std::vector<std::string> ShareRecord::anchor_names() const {
  std::vector<std::string> names = split_path(path);
  names.resize(std::min<std::size_t>(names.size(), anchor_depth));
  return names;
}

std::string ShareRecord::bucket() const {
  if (!is_public()) return "";
  const std::vector<std::string> names = anchor_names();
  return names.empty() ? "" : names.back();
}

ShareState ShareRecord::state(const ShareClock& clock) const {
  if (ends != 0 && (clock.wall >= ends || clock.ran >= ends_ran)) return ShareState::Expired;
  return epoch < clock.first_epoch ? ShareState::Paused : ShareState::Active;
}

std::vector<std::string> split_path(std::string_view path) {
  std::vector<std::string> names;
  while (!path.empty()) {
    const std::string_view name = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(name.size() + 1, path.size()));
    if (!name.empty()) names.emplace_back(name);
  }
  return names;
}

}  // namespace mendfs::protocol
