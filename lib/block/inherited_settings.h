// The settings of a folder that are not part of its layout, such as the read audit. Pure.
//
// All of them follow one rule of inheritance. A new file or subfolder gets a copy of its folder's settings. When an
// administrator changes a setting, the migration passes the new value on to the folder's files, and to each subfolder
// that had the folder's former value.
//
// The table in for_each() decides how each setting is stored and sent, and gives it an extended attribute, an option of
// `mend set` and a key in JSON (docs/internals/contributing.md, "Add a setting of folders").
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/release.h"

namespace mendfs {

/// One value that a setting can have.
struct SettingChoice {
  std::uint64_t number;  // This is stored, and is the value of the extended attribute. It must never change.
  const char* word;      // `mend set` takes and prints this.
  const char* meaning;   // `mend set` prints this after the word.
};

struct SettingRow {
  const char* name;  // The name "a_b" gives the JSON key a_b, the attribute user.mendfs.a_b and the option --a-b.
  Level since;
  std::span<const SettingChoice> choices;
  const char* help;
};

/// The numbers of some settings, by their names.
using SettingValues = std::map<std::string, std::uint64_t>;

struct InheritedSettings {
  // Older records are read with these defaults, so each default must mean "as before".
  bool audit = true;

  static constexpr std::array<SettingChoice, 2> kAuditChoices{
      {{1, "on", "a read checks all copies"}, {0, "off", "a read checks one copy, and the scrub all"}}};

  /// Calls `visit` with each member and its row. The order is that of the stored bytes, so a new row goes last.
  template <class Self, class Visit>
  static void for_each(Self& self, Visit visit) {
    visit(self.audit,
          SettingRow{.name = "audit",
                     .since = 18,
                     .choices = kAuditChoices,
                     .help = "The read audit: whether each read also verifies the other copies. With off, the scrub "
                             "verifies them, which saves disk time. It is off in an installed cluster, and on in the "
                             "original layout"});
  }

  static std::vector<SettingRow> rows();
  /// Returns the name of the setting that an extended attribute shows, if it shows one.
  static std::optional<std::string> name_in(std::string_view attribute);

  SettingValues values() const;
  /// Returns these settings with the named ones changed. It refuses a name or number that the table lacks, and a
  /// setting that the filesystem's level could not store.
  Result<InheritedSettings> with(const SettingValues& changes) const;

  bool operator==(const InheritedSettings&) const = default;
  /// Call this from the fields() of the enclosing struct, so that the settings are listed as its own fields. `first` is
  /// the level that introduced the enclosing struct, whose original fields are packed without a level.
  template <class V>
  void fields(V& v, Level first = kFirstLevel) {
    for_each(*this, [&](auto& member, const SettingRow& row) {
      if (row.since <= first)
        v(row.name, member);
      else
        v.since(row.since, row.name, member);
    });
  }
};

}  // namespace mendfs
