#include "base/reason.h"

namespace mendfs {

std::string_view name_of(Reason reason) {
  switch (reason) {
    case Reason::NobodyListens:
      return "NobodyListens";
    case Reason::HungUp:
      return "HungUp";
    case Reason::WrongKey:
      return "WrongKey";
    case Reason::NoKey:
      return "NoKey";
    case Reason::NoRights:
      return "NoRights";
    case Reason::NoSuchMethod:
      return "NoSuchMethod";
    case Reason::TakenOut:
      return "TakenOut";
    case Reason::Starting:
      return "Starting";
    case Reason::None:
    case Reason::FirstOfS3:
      break;
  }
  return "None";
}

Reason received_reason(std::string_view name) {
  for (int number = 0; number < static_cast<int>(Reason::FirstOfS3); ++number)
    if (const auto reason = static_cast<Reason>(number); name_of(reason) == name) return reason;
  return Reason::None;
}

}  // namespace mendfs
