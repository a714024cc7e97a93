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
/// `condition` is XML that names what has failed (RFC 4918, 16).
Reply refusal(unsigned status, std::string_view sentence, std::string_view condition = "");
Reply refusal(const Error& error);
/// Turns a JSON refusal of the other routes into one for clients of WebDAV.
Reply in_xml(Reply json_error);

/// The href of a folder ends with a slash.
std::string href_of(const Path& path, bool is_folder);
/// Takes a whole URL, or only its path. Fails with NotFound if that is not under kPrefix.
Result<Path> path_in(std::string_view url);
/// Returns the child of this name in kSpace, or nullptr.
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
  /// Returns the root element of the body, which must be `root` in kSpace. Returns nothing if there is no body.
  Task<Result<std::optional<XmlElement>>> read_body(std::string root);

  /// Looks at the locks that a change of this path would meet. Ends those whose key has ended, and notes those whose
  /// user cannot get there.
  Task<Result<void>> review_locks(Path changed);
  /// Fails with Stale if the field If does not hold now. Call it before the methods below.
  Task<Result<void>> check_if();
  const Tokens& tokens() const { return tokens_; }
  /// Returns the conditions of HTTP, with the ETag that the field If has asked for. The metaserver decides them.
  Condition condition() const;

  /// A change of a name also changes its folder, and all that lies below the name.
  enum class Part { Content, Name };
  /// Returns a 423 reply if a lock forbids the change.
  std::optional<Reply> refuse_change(const Path& changed, Part part) const;
  /// Works like refuse_change(). If the change is allowed, new locks wait for the end of this call.
  std::optional<Reply> begin_change(const Path& changed, Part part);
  /// Returns the path in the form that Locks uses.
  std::string lock_path(const Path& in_home) const;
  /// Returns the href of the lock's root, or of the home if the root lies above that.
  std::string root_href(const Lock& lock) const;
  /// Returns the element D:activelock.
  std::string describe(const Lock& lock) const;

 private:
  Task<Result<bool>> holds(const IfList* list);
  Task<bool> is_closed_to(const Account* other, Path folder);

  Tokens tokens_;
  std::optional<std::string> tag_;
  std::list<Locks::Change> changes_;
};

}  // namespace mendfs::gateway::dav
