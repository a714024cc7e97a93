#include "answers/guest_view.h"

#include <string>

namespace mendfs::answers {
namespace {

constexpr const char* kReasonIsHidden = "only administrators see the reason";

/// A path in a client's name is private, whatever the kind of the client.
void hide_mount_point(std::string& client) {
  const std::size_t path = client.find(":/");
  if (path != std::string::npos) client = client.substr(0, path + 2).append(kHiddenName);
}

/// Reasons quote arbitrary errors, so none is passed on. An empty reason has a meaning of its own and stays empty.
void hide_reason(std::string& reason) {
  if (!reason.empty()) reason = kReasonIsHidden;
}

/// Paths may contain spaces, so a path cannot be cut out of a sentence: the whole sentence has to go.
bool may_name_a_path(const std::string& sentence) { return sentence.contains('/'); }

void hide_in_title(std::string& title) {
  if (may_name_a_path(title)) title = "A folder needs an administrator's attention";
}

/// A health check that is not known to be about servers is taken to be about users' files.
void hide_in_verdict(Verdict& verdict) {
  const std::string headline = verdict.headline;
  for (Finding& finding : verdict.findings) {
    if (finding.about == "dataservers" || finding.about == "metaservers") continue;
    const bool is_headline = finding.title == headline;
    hide_in_title(finding.title);
    if (is_headline) verdict.headline = finding.title;
    finding.advice = "`mend status` shows the details to administrators.";
  }
}

template <class Snapshots>
void hide_in_snapshots(Snapshots& snapshots) {
  if (!snapshots) return;
  for (auto& snapshot : *snapshots) {
    snapshot.path = kHiddenName;
    snapshot.name = kHiddenName;
  }
}

}  // namespace

void hide_private_names(ClusterStatus& status) {
  for (Session& session : status.sessions) hide_mount_point(session.client);
  if (status.snapshots) {
    hide_in_snapshots(status.snapshots->largest);
    hide_in_snapshots(status.snapshots->received);
  }
  if (status.jobs)
    for (JobStatus& job : *status.jobs) hide_reason(job.waits_for);
  if (status.verdict) hide_in_verdict(*status.verdict);
}

void hide_private_names(UpgradeStatus& status) {
  for (Program& program : status.programs) hide_mount_point(program.name);
  for (std::string* reason : {&status.why_wait, &status.why_not_finish})
    if (may_name_a_path(*reason)) hide_reason(*reason);
}

void hide_private_names(MountEvents& events) {
  for (MountEvent& event : events.events) hide_mount_point(event.mount);
}

void hide_private_names(CensusStatus& status) {
  hide_reason(status.waits_for);
  hide_reason(status.trouble);
}

}  // namespace mendfs::answers
