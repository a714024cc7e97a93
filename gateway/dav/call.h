// One request of WebDAV: what all methods ask of it, and how they refuse it. Loop thread only.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/dav/if_field.h"
#include "gateway/dav/locks.h"
#include "gateway/http/xml.h"
#include "gateway/site/home.h"

namespace mendfs::gateway::dav {

constexpr std::string_view kPrefix = "/dav";
constexpr std::string_view kSpace = "DAV:";
/// In all XML that is written here, "D" stands for kSpace.
constexpr std::string_view kXmlHead = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n";
constexpr const char* kXmlType = "application/xml; charset=utf-8";

Reply xml_reply(unsigned status, std::string_view root, std::string_view content);
/// `condition`: XML that names what has failed (RFC 4918, 16).
Reply refusal(unsigned status, std::string_view sentence, std::string_view condition = "");
Reply refusal(const Error& error);
/// The same refusal as the other routes give, for clients of WebDAV.
Reply in_xml(Reply json_error);

/// Folders end with a slash.
std::string href_of(const Path& path, bool is_folder);
/// Of a URL, or its path. NotFound: it is not under kPrefix.
Result<Path> path_in(std::string_view url);
/// The child of this name in kSpace. Null: there is none.
const XmlElement* child_of(const XmlElement& element, std::string_view name);

enum class Depth { Zero, One, Infinity };

class Call {
 public:
  Call(Exchange& its_exchange, Home& its_home, Locks& its_locks, Path its_path)
      : exchange(its_exchange), home(its_home), tree(its_home.tree), locks(its_locks), path(std::move(its_path)) {}

  Exchange& exchange;
  Home& home;
  Tree& tree;
  Locks& locks;
  const Path path;

  std::optional<std::string> field(std::string_view name) const { return exchange.request().find(name); }
  Result<Depth> depth() const;
  /// The root of the body, which must be this element of kSpace. Nothing: there is no body.
  Task<Result<std::optional<XmlElement>>> read_body(std::string root);

  /// Stale: the field If does not hold now. Comes before all below.
  Task<Result<void>> check_if();
  const Tokens& tokens() const { return tokens_; }
  /// Those of HTTP, and a tag that the field If has asked for: the metaserver decides these.
  Condition condition() const;

  /// A name is also a part of its folder, and takes along all below it.
  enum class Part { Content, Name };
  /// 423, if a lock forbids to change this.
  std::optional<Reply> refuse_change(const Path& changed, Part part) const;
  /// The same. If none does, new locks wait for the end of this call.
  std::optional<Reply> begin_change(const Path& changed, Part part);
  /// As Locks has paths.
  std::string lock_path(const Path& in_home) const;
  /// Of the lock's root, or of the home if the root lies above that.
  std::string root_href(const Lock& lock) const;
  /// The element D:activelock.
  std::string describe(const Lock& lock) const;

 private:
  Task<Result<bool>> holds(const IfList* list);

  Tokens tokens_;
  std::optional<std::string> tag_;
  std::list<Locks::Change> changes_;
};

}  // namespace mendfs::gateway::dav
