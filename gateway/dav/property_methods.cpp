#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/dav/methods.h"
#include "gateway/dav/properties.h"
#include "gateway/dav/times.h"
#include "gateway/dav/whole_trees.h"
#include "gateway/http/date.h"
#include "gateway/http/media_type.h"
#include "gateway/http/paged_text.h"

namespace mendfs::gateway::dav {
namespace {

/// Dead properties are one question to the metaserver for each file, and those of a page are asked side by side.
constexpr std::uint32_t kFilesPerPage = 32;
constexpr std::size_t kLocksShownMax = 16;
constexpr const char* kSupportedLocks =
    "<D:lockentry><D:lockscope><D:exclusive/></D:lockscope><D:locktype><D:write/></D:locktype></D:lockentry>"
    "<D:lockentry><D:lockscope><D:shared/></D:lockscope><D:locktype><D:write/></D:locktype></D:lockentry>";

Task<Result<Properties>> stored_properties(Tree* tree, InodeNumber inode) {
  const Result<std::string> stored = co_await tree->in_time(tree->filesystem().get_xattr(inode, kPropertiesName));
  if (stored.code() == ErrorCode::NoAttribute) co_return Properties();
  if (!stored) co_return stored.error();
  co_return parse_properties(*stored);
}

std::string response_about(const Path& path, const protocol::Attributes& file, const std::string& propstats) {
  return fmt::format("<D:response><D:href>{}</D:href>{}</D:response>\n", href_of(path, S_ISDIR(file.mode)), propstats);
}

Task<Result<protocol::Attributes>> find_shown(Call* call) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await call->tree.find(call->path));
  if (S_ISDIR(found.mode) || S_ISREG(found.mode)) co_return found;
  co_return Error{ErrorCode::AccessDenied, "this is neither a file nor a folder; no symbolic link is followed"};
}

/// Writes the answer to a PROPFIND.
class Multistatus final : public PagedText {
 public:
  Multistatus(Call& call, Question question, protocol::Attributes top, bool with_members)
      : call_(call), question_(std::move(question)), top_(std::move(top)), with_members_(with_members) {}

 private:
  Task<Result<Page>> next_page() override {
    Page page;
    page.is_last = !with_members_;
    std::vector<Task<Result<std::string>>> responses;
    if (!std::exchange(has_begun_, true)) {
      page.text = fmt::format("{}<D:multistatus xmlns:D=\"DAV:\">\n", kXmlHead);
      // allprop does not include the quota properties (RFC 4331).
      if (question_.names("quota-available-bytes") || question_.names("quota-used-bytes")) {
        MENDFS_CO_TRY(space_, co_await call_.tree.in_time(call_.tree.filesystem().statfs(top_.inode)));
      }
      responses.push_back(describe(call_.path, top_));
    }
    if (with_members_) {
      MENDFS_CO_TRY(const protocol::ReadDirectoryReply listed,
                    co_await call_.tree.list(call_.path, cookie_, kFilesPerPage));
      for (const protocol::Dentry& entry : listed.entries) {
        cookie_ = entry.cookie;
        if (!is_shown(entry)) continue;
        Path path = call_.path;
        path.push_back(entry.name);
        responses.push_back(describe(std::move(path), entry.attributes));
      }
      page.is_last = listed.end || listed.entries.empty();
    }
    const std::vector<Result<std::string>> all = co_await all_of(call_.tree.loop(), std::move(responses));
    for (const Result<std::string>& response : all) {
      if (!response) co_return response.error();
      page.text += *response;
    }
    if (page.is_last) page.text += "</D:multistatus>\n";
    co_return page;
  }

  /// A file that may not be read, or has just been replaced, is still listed.
  Task<Result<std::string>> describe(Path path, protocol::Attributes file) {
    Result<Properties> dead = Properties();
    if (question_.needs_dead()) {
      const Result<void> readable = co_await call_.tree.check(file, kMayRead);
      if (readable)
        dead = co_await stored_properties(&call_.tree, file.inode);
      else
        dead = readable.error();
    }
    if (dead.code() == ErrorCode::AccessDenied || dead.code() == ErrorCode::StaleHandle) dead = Properties();
    if (!dead) co_return dead.error();
    if (!path.empty()) add_display_name(*dead, path.back());
    co_return response_about(path, file, answer_question(question_, live_properties(path, file), *dead));
  }

  std::vector<LiveProperty> live_properties(const Path& path, const protocol::Attributes& file) const {
    const std::vector<const Lock*> locks = call_.locks.on(call_.lock_path(path));
    std::string active;
    for (std::size_t i = 0; i < std::min(locks.size(), kLocksShownMax); ++i) active += call_.describe(*locks[i]);
    std::vector<LiveProperty> live = {{"resourcetype", S_ISDIR(file.mode) ? "<D:collection/>" : ""},
                                      {"getlastmodified", write_date(second_of(file.mtime))},
                                      {"getetag", tag_of(file)},
                                      {"supportedlock", kSupportedLocks},
                                      {"lockdiscovery", std::move(active)}};
    if (!S_ISDIR(file.mode)) {
      live.push_back({"getcontentlength", std::to_string(file.size)});
      live.push_back({"getcontenttype", media_type_of(path.back())});
    } else if (space_) {
      live.push_back({"quota-available-bytes", std::to_string(space_->free_bytes)});
      live.push_back({"quota-used-bytes", std::to_string(space_->used_bytes())});
    }
    return live;
  }

  Call& call_;
  const Question question_;
  const protocol::Attributes top_;
  const bool with_members_;
  bool has_begun_ = false;
  std::uint64_t cookie_ = 0;
  std::optional<protocol::StatFsReply> space_;
};

/// All dead properties are in one extended attribute, so all patches take effect or none.
Task<Result<Patched>> store_patches(Tree* tree, InodeNumber inode, const std::vector<Patch>* patches) {
  if (std::any_of(patches->begin(), patches->end(), [](const Patch& patch) { return is_live(patch.property); }))
    co_return Patched::HasLive;
  NameLocks::Name no_name(inode, "");
  const NameLocks::Lock turn = co_await tree->locks().lock(std::move(no_name));
  MENDFS_CO_TRY(Properties properties, co_await stored_properties(tree, inode));
  apply_patches(*patches, properties);
  std::string text = write_properties(properties);
  if (text.size() > protocol::kXattrValueSizeMax) co_return Patched::NoRoom;
  Result<void> stored;
  if (properties.empty())
    stored = co_await tree->in_time(tree->filesystem().remove_xattr(inode, kPropertiesName));
  else
    stored = co_await tree->set_xattr(inode, kPropertiesName, std::move(text));
  if (stored.code() == ErrorCode::NoSpace) co_return Patched::NoRoom;
  if (!stored && stored.code() != ErrorCode::NoAttribute) co_return stored.error();
  co_return Patched::Yes;
}

/// As with utimensat(2), the right to write is not enough. But who may replace a file can give it any time with PUT.
Task<Result<void>> check_may_set_time(Call* call, protocol::Attributes file) {
  const User& user = call->tree.user();
  if (user.is_root() || user.uid == file.uid) co_return Result<void>{};
  const Result<Tree::Place> place = co_await call->tree.place_for_file(call->path);
  if (place) co_return Result<void>{};
  if (place.code() == ErrorCode::Unavailable) co_return place.error();
  co_return Error{ErrorCode::AccessDenied, "only the owner sets this time, or a user who may replace the file"};
}

}  // namespace

Answer answer_propfind(Call& call) {
  MENDFS_CO_TRY(const Depth depth, call.depth());
  MENDFS_CO_TRY(const std::optional<XmlElement> body, co_await call.read_body("propfind"));
  MENDFS_CO_TRY(Question question, parse_question(body));
  MENDFS_CO_TRY(const protocol::Attributes found, co_await find_shown(&call));
  if (S_ISDIR(found.mode) && depth == Depth::Infinity)
    co_return refusal(403, "Folders are listed one by one: send Depth: 1.", "<D:propfind-finite-depth/>");
  Multistatus text(call, std::move(question), found, S_ISDIR(found.mode) && depth == Depth::One);
  std::vector<Field> fields;
  fields.push_back({"Content-Type", kXmlType});
  MENDFS_CO_TRY_VOID(co_await call.exchange.answer(207, std::move(fields), text));
  co_return Reply{};
}

Answer answer_proppatch(Call& call) {
  MENDFS_CO_TRY(const std::optional<XmlElement> body, co_await call.read_body("propertyupdate"));
  MENDFS_CO_TRY(const std::vector<Patch> patches, parse_patches(body.value_or(XmlElement())));
  MENDFS_CO_TRY(const std::optional<WallTime> time, parse_wished_time(time_in(patches)));
  MENDFS_CO_TRY(const protocol::Attributes found, co_await find_shown(&call));
  // The rights are the same as for extended attributes in a mount (xattr(7)).
  MENDFS_CO_TRY_VOID(co_await call.tree.check(found, kMayWrite));
  if (S_ISDIR(found.mode) && !may_take_name(call.tree.user(), found, found))
    co_return refusal(403, "Only its owner changes the properties of a sticky folder.");
  if (time) MENDFS_CO_TRY_VOID(co_await check_may_set_time(&call, found));
  MENDFS_CO_TRY_VOID(co_await call.tree.check_condition(call.condition(), found));
  if (std::optional<Reply> locked = call.begin_change(call.path, Call::Part::Content)) co_return std::move(*locked);
  MENDFS_CO_TRY(const Patched outcome, co_await store_patches(&call.tree, found.inode, &patches));
  if (outcome == Patched::Yes) MENDFS_CO_TRY_VOID(co_await set_wished_time(call.tree, found.inode, time));
  co_return xml_reply(207, "multistatus", response_about(call.path, found, answer_patches(patches, outcome)));
}

}  // namespace mendfs::gateway::dav
