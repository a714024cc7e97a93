#include "metaserver/namespace/tables/acl.h"

#include <cstring>

namespace mendfs::metaserver {
namespace {

constexpr std::uint32_t kVersion = 2;
constexpr std::size_t kEntrySize = 8;
constexpr std::uint16_t kPermissionsMax = 7;

template <class T>
T take(std::string_view& bytes) {
  T number{};
  std::memcpy(&number, bytes.data(), sizeof number);
  bytes.remove_prefix(sizeof number);
  return number;
}
template <class T>
void append(std::string& bytes, T number) {
  bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
}

}  // namespace

Result<Acl> Acl::parse(std::string_view value) {
  const Error impossible{ErrorCode::InvalidArgument, "this is no POSIX ACL"};
  if (value.size() < sizeof kVersion || (value.size() - sizeof kVersion) % kEntrySize != 0) return impossible;
  if (take<std::uint32_t>(value) != kVersion) return impossible;
  Acl acl;
  std::uint32_t seen = 0;
  while (!value.empty()) {
    Entry entry;
    const auto tag = take<std::uint16_t>(value);
    entry.tag = Tag{tag};
    entry.permissions = take<std::uint16_t>(value);
    entry.id = take<std::uint32_t>(value);
    const bool is_named = entry.tag == Tag::User || entry.tag == Tag::Group;
    const bool is_known = tag != 0 && (tag & (tag - 1)) == 0 && tag <= static_cast<std::uint16_t>(Tag::Others);
    // In the order of their tags; only those that name somebody come more than once.
    const bool is_in_order = tag > seen || (tag == seen && is_named);
    if (!is_known || !is_in_order || entry.permissions > kPermissionsMax) return impossible;
    seen = tag;
    acl.entries_.push_back(entry);
  }
  std::uint32_t tags = 0;
  for (const Entry& entry : acl.entries_) tags |= static_cast<std::uint32_t>(entry.tag);
  constexpr std::uint32_t kAlways = 1 | 4 | 32;
  constexpr std::uint32_t kNamed = 2 | 8;
  constexpr std::uint32_t kMask = 16;
  if ((tags & kAlways) != kAlways || ((tags & kNamed) != 0 && (tags & kMask) == 0)) return impossible;
  return acl;
}

std::string Acl::value() const {
  std::string bytes;
  append(bytes, kVersion);
  for (const Entry& entry : entries_) {
    append(bytes, static_cast<std::uint16_t>(entry.tag));
    append(bytes, entry.permissions);
    append(bytes, entry.id);
  }
  return bytes;
}

std::uint32_t Acl::permissions() const {
  std::uint32_t permissions = 0;
  for (const Entry& entry : entries_) {
    if (entry.tag == Tag::Owner) permissions |= std::uint32_t{entry.permissions} << 6;
    if (entry.tag == group_class()) permissions |= std::uint32_t{entry.permissions} << 3;
    if (entry.tag == Tag::Others) permissions |= entry.permissions;
  }
  return permissions;
}

void Acl::set_permissions(std::uint32_t permissions) {
  const Tag group = group_class();
  for (Entry& entry : entries_) {
    if (entry.tag == Tag::Owner) entry.permissions = permissions >> 6 & kPermissionsMax;
    if (entry.tag == group) entry.permissions = permissions >> 3 & kPermissionsMax;
    if (entry.tag == Tag::Others) entry.permissions = permissions & kPermissionsMax;
  }
}

}  // namespace mendfs::metaserver
