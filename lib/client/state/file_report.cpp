#include "client/state/file_report.h"

#include <sys/stat.h>

#include <algorithm>

#include "protocol/meta/times.h"

namespace mendfs::client {
namespace {

constexpr std::uint32_t kPermissionBits = 07777;

}  // namespace

void Unreported::set(const protocol::SetAttributesRequest& request, std::int64_t now) {
  ctime = now;
  are_times_set = true;
  if (request.mtime) {
    mtime = request.mtime->now ? now : request.mtime->time;
    is_mtime_set = !request.mtime->now;
  }
  if (request.atime) atime = request.atime->now ? now : request.atime->time;
  if (request.mode) mode = request.mode;
  if (request.uid) uid = request.uid;
  if (request.gid) gid = request.gid;
}

void Unreported::remove(const Unreported& reported) {
  if (mtime == reported.mtime) {
    mtime.reset();
    ctime.reset();
    are_times_set = is_mtime_set = false;
  }
  if (atime == reported.atime) atime.reset();
  if (mode == reported.mode) mode.reset();
  if (uid == reported.uid) uid.reset();
  if (gid == reported.gid) gid.reset();
}

void Unreported::remove(const protocol::SetAttributesRequest& request, std::int64_t changed) {
  if (request.mtime || !mtime) {
    mtime.reset();
    ctime.reset();
    are_times_set = is_mtime_set = false;
  }
  if (ctime) ctime = std::max(*ctime, changed);
  if (request.atime) atime.reset();
  if (request.mode) mode.reset();
  if (request.uid) uid.reset();
  if (request.gid) gid.reset();
}

bool Unreported::changes_mode_or_owner(const protocol::Attributes& known) const {
  // A new owner takes S_ISUID and S_ISGID away, even if it is the old one.
  if ((uid || gid) && (known.mode & (S_ISUID | S_ISGID)) != 0) return true;
  return (mode && *mode != (known.mode & kPermissionBits)) || (uid && *uid != known.uid) || (gid && *gid != known.gid);
}

void Unreported::write_to(protocol::ReportRequest* report) const {
  report->mtime = mtime;
  report->is_mtime_set = is_mtime_set;
  if (ctime) report->ctime = *ctime;
  report->atime = atime;
  report->mode = mode;
  report->uid = uid;
  report->gid = gid;
}

void Unreported::show_in(protocol::Attributes* attributes) const {
  if (mtime && ctime) protocol::add_late_mtime(*attributes, *mtime, *ctime, is_mtime_set);
  if (ctime) protocol::add_late_ctime(*attributes, *ctime);
  if (atime) attributes->atime = *atime;
}

}  // namespace mendfs::client
