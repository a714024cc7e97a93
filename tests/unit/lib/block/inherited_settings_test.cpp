#include "block/inherited_settings.h"

#include <catch2/catch.hpp>
#include <string>

namespace mendfs {

TEST_CASE("each setting of folders takes each of its choices, and leaves the other settings alone", "[settings]") {
  const InheritedSettings defaults;
  REQUIRE_FALSE(InheritedSettings::rows().empty());
  for (const SettingRow& row : InheritedSettings::rows()) {
    const std::string name = row.name;
    INFO(name);
    CHECK(InheritedSettings::name_in("user.mendfs." + name).value_or("") == name);
    bool is_default_a_choice = false;
    for (const SettingChoice& choice : row.choices) {
      SettingValues expected = defaults.values();
      is_default_a_choice = is_default_a_choice || expected.at(name) == choice.number;
      expected[name] = choice.number;
      SettingValues change;
      change[name] = choice.number;
      const Result<InheritedSettings> changed = defaults.with(change);
      REQUIRE(changed.ok());
      CHECK((changed->values() == expected));
    }
    CHECK(is_default_a_choice);
  }
}

TEST_CASE("a setting of folders refuses a name or a number that its table lacks", "[settings]") {
  const auto refusal_of_change = [](const std::string& name, std::uint64_t number) {
    SettingValues change;
    change[name] = number;
    const Result<InheritedSettings> changed = InheritedSettings().with(change);
    return changed.ok() ? std::string() : changed.error().message;
  };
  CHECK(refusal_of_change("audit", 2) == "the audit is 1 for on, or 0 for off");
  CHECK(refusal_of_change("colour", 1) == "folders have no setting 'colour'");
  CHECK_FALSE(InheritedSettings::name_in("user.mendfs.colour").has_value());
  CHECK_FALSE(InheritedSettings::name_in("user.audit").has_value());
}

}  // namespace mendfs
