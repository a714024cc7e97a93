#include "mirror/base/stream.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/name_size.h"
#include "mirror/base/paths.h"
#include "protocol/common/fields.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/mount_xattr.h"

namespace mendfs::mirror {
namespace {

constexpr std::size_t kRecordHeadSize = 1 + sizeof(std::uint32_t);

template <std::size_t kKind = 0>
Result<Record> unpack_record(std::size_t kind, std::string_view packed) {
  if constexpr (kKind == std::variant_size_v<Record>) {
    return Error{ErrorCode::Malformed, "there is no such record"};
  } else {
    if (kind != kKind) return unpack_record<kKind + 1>(kind, packed);
    MENDFS_TRY(auto record, (unpack<std::variant_alternative_t<kKind, Record>>(packed)));
    return Record(std::move(record));
  }
}

bool is_stream_path(const std::string& path) {
  return path.empty() || (path.front() == '/' && std::ranges::all_of(names_in(path), is_entry_name));
}

bool are_stream_paths(const std::vector<std::string>& paths) {
  return paths.size() <= PathSet::kBytesMax && std::ranges::all_of(paths, is_stream_path);
}

bool is_valid_state(const FileState& state) {
  const auto is_local = [](const protocol::Xattr& xattr) { return is_local_xattr(xattr.name); };
  const auto is_out_of_order = [](const protocol::Xattr& one, const protocol::Xattr& next) {
    return one.name >= next.name;
  };
  return state.mode <= protocol::kStatBits && (state.mode & S_IFMT) != 0 &&
         state.size <= (S_ISREG(state.mode) ? kFileSizeMax : 0) && std::ranges::none_of(state.xattrs, is_local) &&
         std::ranges::adjacent_find(state.xattrs, is_out_of_order) == state.xattrs.end();
}

bool is_valid_entry(const Entry& entry) {
  return is_entry_name(entry.place.name) && is_valid_state(entry.state) && !S_ISDIR(entry.state.mode) &&
         is_stream_path(entry.from.value_or("")) && std::max(entry.keep, entry.resumed_at) <= entry.state.size &&
         (entry.bytes != Entry::Bytes::OfLinked || entry.link != 0);
}

bool is_valid_head(const Head& head) {
  return is_entry_name(head.name) && head.base_name.size() <= kNameSizeMax && are_stream_paths(head.whole) &&
         are_stream_paths(head.lacking);
}

}  // namespace

bool is_entry_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameSizeMax && name != "." && name != ".." &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

bool is_local_xattr(std::string_view name) {
  return name.starts_with("trusted.mendfs.") || name == protocol::kMetaserverXattr ||
         protocol::is_storage_setting(name);
}

void StreamWriter::add(const Record& record) {
  const std::string packed = std::visit([](const auto& one) { return pack(one, kStreamLevel); }, record);
  body_.push_back(static_cast<char>(record.index()));
  body_.append(pack(static_cast<std::uint32_t>(packed.size()))).append(packed);
}

std::string StreamWriter::take() {
  if (body_.empty()) return {};
  std::string bytes = frames_.frame(body_);
  body_.clear();
  if (!std::exchange(has_begun_, true)) bytes.insert(0, kStreamMagic);
  return bytes;
}

std::string StreamWriter::end() {
  const std::string rest = take();
  return rest + frames_.frame({});
}

Result<void> StreamReader::feed(std::string_view bytes, std::deque<Record>& records) {
  return frames_.feed(bytes, [&](std::string_view body) { return take_body(body, records); });
}

Result<void> StreamReader::finish() const { return frames_.finish(); }

Result<void> StreamReader::take_body(std::string_view body, std::deque<Record>& records) {
  while (!body.empty()) {
    if (body.size() < kRecordHeadSize) return frames_.damaged();
    std::uint32_t size = 0;
    std::memcpy(&size, body.data() + 1, sizeof size);
    if (size > body.size() - kRecordHeadSize) return frames_.damaged();
    const std::string_view packed = body.substr(kRecordHeadSize, size);
    Result<Record> record = unpack_record(static_cast<std::uint8_t>(body.front()), packed);
    const Head* const head = record.ok() ? std::get_if<Head>(&*record) : nullptr;
    const Level level = head != nullptr ? head->level : record.ok() ? kStreamLevel : level_of_packed(packed);
    if (level > newest_level()) return too_new("it", level);
    if (!record.ok() || !follow(*record)) return frames_.damaged();
    records.push_back(std::move(*record));
    body.remove_prefix(kRecordHeadSize + size);
  }
  return {};
}

bool StreamReader::follow_piece(std::uint64_t offset, std::uint64_t size) {
  if (stage_ != Stage::InEntry || offset < offset_ || offset > size_ || size == 0 || size > size_ - offset)
    return false;
  offset_ = offset + size;
  return true;
}

bool StreamReader::follow(const Record& record) {
  const auto go = [this](Stage from, Stage to) { return std::exchange(stage_, to) == from; };
  if (const auto* head = std::get_if<Head>(&record)) {
    is_check_ = head->is_check;
    return is_valid_head(*head) && go(Stage::Outside, Stage::BeforeTop);
  }
  if (const auto* enter = std::get_if<Enter>(&record)) {
    if (++depth_ == 1) return enter->place.name.empty() && !enter->from && go(Stage::BeforeTop, Stage::InFolder);
    return stage_ == Stage::InFolder && depth_ <= kFolderDepthMax + 1 && is_entry_name(enter->place.name) &&
           is_stream_path(enter->from.value_or(""));
  }
  if (const auto* leave = std::get_if<Leave>(&record)) {
    return stage_ == Stage::InFolder && is_valid_state(leave->state) && S_ISDIR(leave->state.mode) &&
           go(Stage::InFolder, --depth_ == 0 ? Stage::AfterTop : Stage::InFolder);
  }
  if (const auto* remove = std::get_if<Remove>(&record))
    return stage_ == Stage::InFolder && !is_check_ && is_entry_name(remove->place.name);
  if (const auto* entry = std::get_if<Entry>(&record)) {
    offset_ = entry->resumed_at;
    size_ = entry->bytes == Entry::Bytes::Follow ? entry->state.size : 0;
    return is_valid_entry(*entry) && go(Stage::InFolder, Stage::InEntry);
  }
  if (const auto* data = std::get_if<Data>(&record))
    return !is_check_ && data->bytes.size() <= kPieceSizeMax && follow_piece(data->offset, data->bytes.size());
  if (const auto* hole = std::get_if<Hole>(&record)) return !is_check_ && follow_piece(hole->offset, hole->size);
  if (const auto* check = std::get_if<Check>(&record))
    return is_check_ && check->size <= kPieceSizeMax && follow_piece(check->offset, check->size);
  if (const auto* report = std::get_if<Report>(&record))
    return stage_ == Stage::Outside && are_stream_paths(report->differing);
  if (const auto* offer = std::get_if<Offer>(&record))
    return stage_ == Stage::Outside &&
           std::ranges::all_of(offer->snapshots, are_stream_paths, &Offer::Snapshot::lacking) &&
           (!offer->begun || are_stream_paths(offer->begun->whole));
  if (std::holds_alternative<Unreadable>(record)) return stage_ == Stage::InEntry;
  if (std::holds_alternative<EntryEnd>(record)) return go(Stage::InEntry, Stage::InFolder);
  if (std::holds_alternative<End>(record)) return stage_ == Stage::Outside || go(Stage::AfterTop, Stage::Outside);
  return std::holds_alternative<Total>(record) || std::holds_alternative<Failure>(record) || stage_ == Stage::Outside;
}

}  // namespace mendfs::mirror
