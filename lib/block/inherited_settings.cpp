#include "block/inherited_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <type_traits>

namespace mendfs {
namespace {

Result<void> check_setting(const std::string& name, std::uint64_t number) {
  const std::vector<SettingRow> rows = InheritedSettings::rows();
  const auto row = std::ranges::find_if(rows, [&](const SettingRow& one) { return name == one.name; });
  if (row == rows.end()) return Error{ErrorCode::InvalidArgument, fmt::format("folders have no setting '{}'", name)};
  if (row->since > level_in_use())
    return Error{ErrorCode::NotSupported, fmt::format("'{}' can be set only after mend upgrade finish", name)};
  std::string allowed;
  for (const SettingChoice& choice : row->choices) {
    if (choice.number == number) return {};
    allowed += fmt::format("{}{} for {}", allowed.empty() ? "" : ", or ", choice.number, choice.word);
  }
  return Error{ErrorCode::InvalidArgument, fmt::format("the {} is {}", name, allowed)};
}

}  // namespace

std::vector<SettingRow> InheritedSettings::rows() {
  const InheritedSettings defaults;
  std::vector<SettingRow> all;
  for_each(defaults, [&](const auto& /*member*/, const SettingRow& row) { all.push_back(row); });
  return all;
}

std::optional<std::string> InheritedSettings::name_in(std::string_view attribute) {
  constexpr std::string_view kAttributePrefix = "user.mendfs.";
  if (!attribute.starts_with(kAttributePrefix)) return std::nullopt;
  for (const SettingRow& row : rows())
    if (attribute.substr(kAttributePrefix.size()) == row.name) return std::string(row.name);
  return std::nullopt;
}

SettingValues InheritedSettings::values() const {
  SettingValues all;
  for_each(*this,
           [&](const auto& member, const SettingRow& row) { all[row.name] = static_cast<std::uint64_t>(member); });
  return all;
}

Result<InheritedSettings> InheritedSettings::with(const SettingValues& changes) const {
  for (const auto& [name, number] : changes) MENDFS_TRY_VOID(check_setting(name, number));
  InheritedSettings changed = *this;
  for_each(changed, [&](auto& member, const SettingRow& row) {
    const auto change = changes.find(row.name);
    if (change != changes.end()) member = static_cast<std::remove_reference_t<decltype(member)>>(change->second);
  });
  return changed;
}

}  // namespace mendfs
