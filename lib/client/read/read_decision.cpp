#include "client/read/read_decision.h"

#include <algorithm>

namespace mendfs::client {

ReadDecision decide_read(std::span<const CopyView> copies) {
  constexpr std::uint32_t kNoLayer = UINT32_MAX;
  std::uint32_t highest = kNoLayer;
  bool have_all_told = true;
  for (const CopyView& view : copies) {
    if (view.exists()) highest = std::min(highest, view.layer);
    have_all_told = have_all_told && (view.state != CopyState::Unasked || view.is_listed);
  }

  bool may_come = copies.empty();  // nobody has told who has some
  const auto none = static_cast<std::uint32_t>(copies.size());
  std::uint32_t unasked = none;
  std::uint32_t absent = none;
  for (std::uint32_t copy = 0; copy < copies.size(); ++copy) {
    switch (copies[copy].state) {
      case CopyState::Data:
      case CopyState::Hole:
        if (copies[copy].layer == highest && (highest == 0 || have_all_told)) return {ReadStep::Serve, copy};
        break;
      case CopyState::Absent:
        if (absent == none && highest == kNoLayer) absent = copy;
        break;
      case CopyState::Unasked:
        if (unasked == none && (!copies[copy].is_listed || copies[copy].layer == highest)) unasked = copy;
        break;
      case CopyState::NoAnswer:
      case CopyState::Unknown:
        may_come = true;
        break;
      case CopyState::Bad:
      case CopyState::Lost:
        break;
    }
  }
  if (unasked != none) return {ReadStep::Ask, unasked};
  if (absent != none) return {ReadStep::Serve, absent};
  return {may_come ? ReadStep::Wait : ReadStep::Fail, 0};
}

Audit audit(const CopyView& served, const CopyView& other, bool same_bytes) {
  switch (other.state) {
    case CopyState::Unasked:
    case CopyState::NoAnswer:
    case CopyState::Unknown:
      return Audit::NoVerdict;
    case CopyState::Bad:
    case CopyState::Lost:
      return Audit::Damaged;
    case CopyState::Absent:
    case CopyState::Hole:
    case CopyState::Data:
      break;
  }
  if (served.layer != other.layer) return served.layer < other.layer ? Audit::OtherOlder : Audit::ServedOlder;
  if (served.version != other.version) return served.version > other.version ? Audit::OtherOlder : Audit::ServedOlder;
  const bool is_same = served.state == other.state && (served.state != CopyState::Data || same_bytes);
  return is_same ? Audit::Same : Audit::Damaged;
}

}  // namespace mendfs::client
