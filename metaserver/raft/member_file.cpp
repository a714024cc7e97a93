#include "metaserver/raft/member_file.h"

#include <utility>

#include "block/checksum.h"

namespace mendfs::raft {
namespace {

constexpr std::uint64_t kMemberMagic = 0x3152424d5346444dULL;  // "MDFSMBR1"
/// The first byte of a bare command is its version: 1.
constexpr char kBareCommand = 1;
constexpr char kEntryVersion = 2;

}  // namespace

std::string encode(const MemberFile& file) {
  const std::string body = pack(kMemberMagic) + pack(file);
  return body + pack(checksum64(bytes_of(body)));
}

Result<MemberFile> decode_member_file(std::string_view bytes) {
  constexpr std::size_t kNumber = sizeof(std::uint64_t);
  const Error damaged{ErrorCode::Corruption, "it is damaged"};
  if (bytes.size() < 2 * kNumber) return damaged;
  const std::string_view body = bytes.substr(0, bytes.size() - kNumber);
  if (bytes.substr(body.size()) != pack(checksum64(bytes_of(body)))) return damaged;
  if (body.substr(0, kNumber) != pack(kMemberMagic))
    return Error{ErrorCode::Corruption, "it was written by another version of the metaserver"};
  Result<MemberFile> file = unpack<MemberFile>(body.substr(kNumber));
  return file.code() == ErrorCode::Malformed ? damaged : std::move(file);
}

std::string encode(const Entry& entry) {
  Packer packer;
  packer.put(static_cast<std::uint8_t>(kEntryVersion));
  packer.put(entry.term);
  packer.put(entry.kind);
  return packer.take() + entry.bytes;
}

Result<Entry> decode_entry(std::string_view bytes) {
  if (bytes.starts_with(kBareCommand)) return Entry{.bytes = std::string(bytes)};
  Unpacker unpacker(bytes);
  std::uint8_t version = 0;
  Entry entry;
  unpacker.get(version);
  unpacker.get(entry.term);
  unpacker.get(entry.kind);
  entry.bytes = unpacker.rest();
  const bool is_readable = entry.kind != EntryKind::Members || unpack<std::vector<Member>>(entry.bytes).ok();
  if (!unpacker.ok() || version != kEntryVersion || !is_readable)
    return Error{ErrorCode::Corruption, "it was written by another version of the metaserver"};
  return entry;
}

}  // namespace mendfs::raft
