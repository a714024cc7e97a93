// Events of damage, as people read them. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "rpc/value.h"

namespace mendfs::mend {

/// What the servers say of an event's file and finder.
struct EventNames {
  std::map<std::string, std::string> paths;    // by inode
  std::map<std::string, std::string> clients;  // by session
};

/// The events of one dataserver, as events.list tells them, with "server" added.
std::vector<rpc::Struct> events_of(const rpc::Value& listed, std::uint64_t server);
/// By their times.
void sort_events(std::vector<rpc::Struct>& events);
/// Adds "path" and "client" where they are known.
void add_names(rpc::Struct& event, const EventNames& names);
/// A line, with its end.
std::string describe_event(const rpc::Struct& event);

/// "found the data of 3 files ...", and what becomes of it.
std::string orphans_text(std::uint64_t files, std::uint64_t bytes, bool is_held);

}  // namespace mendfs::mend
