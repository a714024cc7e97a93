// Attributes::fields() says what travels to a mount, and InodeRecord::fields() says what is stored. They must agree.
#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/records/inode_record.h"
#include "tests/formats/sample.h"

namespace mendfs::attributes_test {
namespace {

using Names = std::vector<std::string>;

/// The name and the level of each field, by the address of its member.
struct Listing {
  std::map<const void*, std::pair<std::string, Level>> fields;

  void since(Level level, const char* name, const auto& member) { fields[&member] = {name, level}; }
  void operator()(const char* name, const auto& member) { since(kFirstLevel, name, member); }
  void tail(const char* name, const auto& member) { since(kFirstLevel, name, member); }
};

template <class Record>
Names sent_but_not_stored() {
  Record record;
  Sampler().fill(record.attributes);  // some fields are stored only if they are set
  Listing sent;
  record.attributes.fields(sent);
  Listing stored;
  record.fields(stored);
  Names names;
  for (const auto& [member, field] : sent.fields)
    if (stored.fields[member] != field) names.push_back(field.first);
  return names;
}

struct ForgetfulRecord {
  protocol::Attributes attributes;
  template <class V>
  void fields(V& v) {
    attributes.first_fields(v);
    v.since(18, "mtime_set_at", attributes.mtime_set_at);
  }
};

}  // namespace

TEST_CASE("each field of Attributes is stored with its inode", "[formats]") {
  const Names computed{"below"};  // from InodeRecord::layering
  INFO(
      "A field of Attributes travels, but is not stored. List it in InodeRecord::fields() too "
      "(metaserver/namespace/records/inode_record.h), with the same name and level. If the metaserver computes it for "
      "each answer, add it to `computed` in this test.");
  CHECK(sent_but_not_stored<metaserver::InodeRecord>() == computed);
}

TEST_CASE("a field of Attributes is named if it is not stored, or only from a later level on", "[formats]") {
  const Names names = sent_but_not_stored<ForgetfulRecord>();
  CHECK(std::ranges::count(names, "content_change") == 1);
  CHECK(std::ranges::count(names, "mtime_set_at") == 1);
  CHECK(std::ranges::count(names, "size") == 0);
}

}  // namespace mendfs::attributes_test
