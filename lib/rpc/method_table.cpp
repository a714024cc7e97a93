#include "rpc/method_table.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "env/exceptions.h"
#include "rpc/arguments.h"
#include "rpc/call_counts.h"

namespace mendfs::rpc {
namespace {

std::string type_name(char letter) {
  switch (letter) {
    case 'i':
      return "int";
    case 'I':
      return "i8";
    case 'b':
      return "boolean";
    case 'd':
      return "double";
    case 's':
      return "string";
    case '6':
      return "base64";
    case 'S':
      return "struct";
    case 'A':
      return "array";
    default:
      return "nil";
  }
}

/// "s:i,s:" as system.methodSignature tells it: [["string", "int"], ["string"]].
Array describe_signature(const std::string& signature) {
  Array alternatives;
  Array types;
  for (const char letter : signature + ",") {
    if (letter == ',') {
      alternatives.emplace_back(std::exchange(types, {}));
    } else if (letter != ':') {
      types.emplace_back(type_name(letter));
    }
  }
  return alternatives;
}

Error no_such_method(const std::string& name) {
  return {ErrorCode::NotFound, Reason::NoSuchMethod,
          "there is no method '" + name + "': system.listMethods lists those there are"};
}

Error no_rights(const std::string& name) {
  return {ErrorCode::NotPermitted, Reason::NoRights,
          "'" + name +
              "' is for those who have the filesystem's key: root, the servers' user "
              "and the group of the key's file. A server without a key admits only root and its own user"};
}

using Methods = std::map<std::string, Method>;

Result<const Method*> find_method(const Methods& methods, const std::vector<Value>& parameters) {
  MENDFS_TRY(const std::string name, as_text(parameters, 0, "method"));
  const auto found = methods.find(name);
  if (found == methods.end()) return no_such_method(name);
  return &found->second;
}

Task<Result<Value>> list_methods(const Methods* methods) {
  Array names;
  for (const auto& [name, method] : *methods) names.emplace_back(name);
  co_return Value(std::move(names));
}

Task<Result<Value>> tell_signature(const Methods* methods, std::vector<Value> parameters) {
  MENDFS_CO_TRY(const Method* method, find_method(*methods, parameters));
  co_return Value(describe_signature(method->signature));
}

Task<Result<Value>> tell_help(const Methods* methods, std::vector<Value> parameters) {
  MENDFS_CO_TRY(const Method* method, find_method(*methods, parameters));
  co_return Value(method->help);
}

Task<Result<Value>> tell_calls(const CallTable* calls) { co_return describe_calls(*calls); }

/// Whether the method is known to change nothing: by its verb, by its name, or since everybody on the host may call it.
/// A mount's lookups are not among them: the metaserver notes what each mount was told.
bool only_reads(const Method& method) {
  constexpr std::array<std::string_view, 9> kVerbs{".get",  ".list",   ".locate", ".paths",  ".readlink",
                                                   ".stat", ".status", ".verify", ".members"};
  constexpr auto kNames = std::to_array<std::string_view>({"checkpoint.daily",
                                                           "checkpoint.gone",
                                                           "meta.conversion",
                                                           "node.calls",
                                                           "node.check",
                                                           "node.conversion",
                                                           "node.known_cuts",
                                                           "node.known_ring",
                                                           "node.pass_on",
                                                           "node.unmended",
                                                           "ns.block_paths",
                                                           "ns.damaged",
                                                           "ns.damaged_trash",
                                                           "ns.loss",
                                                           "surfstore.hasblocks",
                                                           "surfstore.isCrashed",
                                                           "surfstore.iscrashed",
                                                           "surfstore.isLeader",
                                                           "surfstore.isleader",
                                                           "surfstore.ping",
                                                           "surfstore.tester_getversion"});
  if (std::ranges::count(kNames, std::string_view(method.name)) > 0) return true;
  const auto is_its_verb = [&method](std::string_view verb) { return method.name.ends_with(verb); };
  return method.rights == Rights::Status || method.name.starts_with("system.") ||
         method.name.starts_with("surfstore.get") || std::any_of(kVerbs.begin(), kVerbs.end(), is_its_verb);
}

/// An exception in a method that changes something may leave half a change in memory: only a restart is safe then.
Task<Result<Value>> run_method(const Method* method, std::vector<Value> parameters) {
  try {
    co_return co_await method->handler(std::move(parameters));
  } catch (const std::exception& exception) {
    if (!only_reads(*method)) std::terminate();
    co_return error_from_exception(exception);
  }
}

using PackedHandler = std::function<Task<std::string>(std::string)>;

Task<Result<Value>> answer_packed(const PackedHandler* handler, std::vector<Value> parameters) {
  Bytes* packed = parameters.size() == 1 ? std::get_if<Bytes>(&parameters[0].any()) : nullptr;
  if (packed == nullptr)
    co_return Error{ErrorCode::InvalidArgument, "this method takes one base64 parameter, a packed request"};
  std::string reply = co_await (*handler)(std::move(packed->bytes));
  co_return Value(Bytes{std::move(reply)});
}

}  // namespace

MethodTable::MethodTable() {
  add({"system.listMethods", "A:", "The names of all methods.",
       [this](std::vector<Value>) { return list_methods(&methods_); }, Rights::None});
  add({"system.methodSignature", "A:s", "The result and parameter types of a method, one list for each form it takes.",
       [this](std::vector<Value> parameters) { return tell_signature(&methods_, std::move(parameters)); },
       Rights::None});
  add({"system.methodHelp", "s:s", "What a method does and takes, in words.",
       [this](std::vector<Value> parameters) { return tell_help(&methods_, std::move(parameters)); }, Rights::None});
  add({"system.calls", "S:",
       "How often each method was called since the start: count, seconds in all, and counts: how many calls took up to "
       "0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 5000 ms, and longer.",
       [this](std::vector<Value>) { return tell_calls(&calls_); }, Rights::Status});
}

void MethodTable::add(Method method) {
  const std::string name = method.name;
  const bool is_new = methods_.emplace(name, std::move(method)).second;
  MENDFS_ASSERT(is_new);
}

void MethodTable::add_packed(std::string name, std::string help, PackedHandler handler) {
  // Shared, as the coroutine needs it at an address that stays.
  auto kept = std::make_shared<PackedHandler>(std::move(handler));
  add({std::move(name), "6:6", std::move(help),
       [kept](std::vector<Value> parameters) { return answer_packed(kept.get(), std::move(parameters)); }});
}

Task<std::string> MethodTable::answer(std::string body, Rights rights) const {
  Result<Call> call = parse_call(body);
  if (!call.ok()) co_return write_fault(call.error());
  call->rights = rights;
  co_return co_await answer(std::move(*call));
}

Task<std::string> MethodTable::answer(Call call) const {
  const auto found = methods_.find(call.method);
  if (found == methods_.end()) co_return write_fault(no_such_method(call.method));
  if (!allows(call.rights, found->second.rights)) co_return write_fault(no_rights(call.method));
  const Time begun = clock_ != nullptr ? clock_->now() : Time{};
  const Result<Value> reply = co_await run_method(&found->second, std::move(call.parameters));
  if (clock_ != nullptr) calls_[found->first].add(clock_->now() - begun, 0);
  if (!reply.ok()) co_return write_fault(reply.error());
  co_return write_reply(*reply);
}

}  // namespace mendfs::rpc
