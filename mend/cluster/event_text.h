// Events of damage, as people read them. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "answers/events.h"
#include "answers/mount_events.h"

namespace mendfs::mend {

/// A dataserver's event, with the names that the metaserver knows for its file and its finder.
struct NamedDamage : answers::DamageEvent {
  std::uint32_t server = 0;
  answers::BlockOwner owner;
  std::optional<std::string> client;

  template <class V>
  void fields(V& v) {
    DamageEvent::fields(v);
    v("server", server);
    v.flat(owner);
    v("client", client);
  }
};

/// A host has fetched the key from a dataserver.
struct TokenEvent {
  std::int64_t found_ns = 0;
  std::uint32_t server = 0;
  std::string token;
  std::string peer;
  std::string host;
  std::string what = "token";

  template <class V>
  void fields(V& v) {
    v("found_ns", found_ns);
    v("server", server);
    v("token", token);
    v("peer", peer);
    v("host", host);
    v("what", what);
  }
};

/// Puts events of all kinds in the order of their times, each in a line of words or of JSON.
class EventLines {
 public:
  explicit EventLines(bool as_json) : as_json_(as_json) {}

  void add(const NamedDamage& event);
  void add(const answers::TrashEvent& event);
  void add(const TokenEvent& event);
  void add(const answers::MountEvent& event);
  std::string text() const;

 private:
  bool as_json_;
  std::multimap<std::int64_t, std::string> lines_;
};

/// "found the data of 3 files ...", and what becomes of it.
std::string orphans_text(std::uint64_t files, std::uint64_t bytes, bool is_held);

}  // namespace mendfs::mend
