#include "base/reason.h"

namespace mendfs {
namespace {

/// Programs of 1.0.0 also look for these words in what we send, so our servers must keep them.
Reason reason_of_old_sentence(std::string_view sentence) {
  const auto has = [sentence](std::string_view words) { return sentence.contains(words); };
  if (sentence.starts_with("there is no method '")) return Reason::NoSuchMethod;
  if (has("those who have the filesystem's key")) return Reason::NoRights;
  if (has("it wants the filesystem's key")) return Reason::NoKey;
  if (has("node.start")) return Reason::TakenOut;
  if (has("the store is being opened")) return Reason::Starting;
  return Reason::None;
}

}  // namespace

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

Reason received_reason(std::string_view name, std::string_view sentence) {
  if (name.empty()) return reason_of_old_sentence(sentence);
  for (int number = 0; number < static_cast<int>(Reason::FirstOfS3); ++number)
    if (const auto reason = static_cast<Reason>(number); name_of(reason) == name) return reason;
  return Reason::None;
}

}  // namespace mendfs
