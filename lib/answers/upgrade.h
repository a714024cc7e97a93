// Who runs which version, and how an upgrade has ended.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace mendfs::answers {

struct Program {
  std::string kind;  // metaserver, dataserver, mount, gateway or client
  std::string name;
  bool answers = false;
  std::string version;
  std::uint32_t oldest_level = 0;
  std::uint32_t newest_level = 0;

  template <class V>
  void fields(V& v) {
    v("kind", kind);
    v("name", name);
    v("answers", answers);
    v("version", version);
    v("oldest_level", oldest_level);
    v("newest_level", newest_level);
  }
};

/// The answer to upgrade.status.
struct UpgradeStatus {
  std::uint32_t level = 0;
  std::uint32_t next_level = 0;
  bool is_under_way = false;
  bool may_restart = false;
  std::string why_wait;
  bool calls_wait_for_a_restart = false;
  bool may_finish = false;
  std::string why_not_finish;
  std::vector<Program> programs;

  template <class V>
  void fields(V& v) {
    v("level", level);
    v("next_level", next_level);
    v("is_under_way", is_under_way);
    v("may_restart", may_restart);
    v("why_wait", why_wait);
    v("calls_wait_for_a_restart", calls_wait_for_a_restart);
    v("may_finish", may_finish);
    v("why_not_finish", why_not_finish);
    v("programs", programs);
  }
};

/// The answer to upgrade.finish.
struct FinishedUpgrade {
  std::uint32_t level_before = 0;
  std::uint32_t level = 0;
  bool is_fenced = true;  // If it is false, the caller asks again.
  std::vector<std::string> shut_out;
  std::vector<std::string> not_fenced;

  template <class V>
  void fields(V& v) {
    v("level_before", level_before);
    v("level", level);
    v("is_fenced", is_fenced);
    v("shut_out", shut_out);
    v("not_fenced", not_fenced);
  }
};

}  // namespace mendfs::answers
