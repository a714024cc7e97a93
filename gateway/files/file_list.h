// All files of a collection as one text, however many they are. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "gateway/files/collection.h"
#include "gateway/http/paged_text.h"

namespace mendfs::gateway {

class FileList final : public PagedText {
 public:
  using Describe = std::function<std::string(const Collection::Item&)>;

  /// The text is `head`, what `describe` says of each file with commas in between, and `tail`.
  FileList(Collection& files, std::string head, Describe describe, std::string tail)
      : files_(files), head_(std::move(head)), describe_(std::move(describe)), tail_(std::move(tail)) {}

 private:
  Task<Result<Page>> next_page() override;

  Collection& files_;
  std::string head_;  // until it is in a page
  const Describe describe_;
  const std::string tail_;
  std::uint64_t after_ = 0;
  bool has_some_ = false;
};

}  // namespace mendfs::gateway
