// The methods of one server: names, signatures, help and handlers; answers XML with XML. system.listMethods,
// system.methodSignature and system.methodHelp come with it. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/call_times.h"
#include "base/error.h"
#include "env/loop.h"
#include "env/task.h"
#include "rpc/value.h"
#include "rpc/xml.h"

namespace mendfs::rpc {

struct Method {
  std::string name;
  /// xmlrpc-c's notation: result, colon, parameters: "s:i" string of int, "6:6" base64 of base64, "S:s" struct of
  /// string, "A:" array of nothing; alternatives after commas.
  std::string signature;
  /// A sentence or more for people, with an example where one helps.
  std::string help;
  std::function<Task<Result<Value>>(std::vector<Value> parameters)> handler;
  /// Who lacks them is refused.
  Rights rights = Rights::All;
};

class MethodTable {
 public:
  MethodTable();
  MethodTable(const MethodTable&) = delete;
  MethodTable& operator=(const MethodTable&) = delete;

  /// Requires: the name is new.
  void add(Method method);
  /// A method whose one parameter and result are base64 of packed values.
  void add_packed(std::string name, std::string help, std::function<Task<std::string>(std::string packed)> handler);
  /// Answers the methods of another table too, but for those that are here already.
  void include(const MethodTable& others) { methods_.insert(others.methods_.begin(), others.methods_.end()); }
  bool has(const std::string& name) const { return methods_.contains(name); }
  /// The reply to a request's body, a fault included. Never fails otherwise.
  Task<std::string> answer(std::string body, Rights rights = Rights::All) const;
  Task<std::string> answer(Call call) const;

  /// Calls are counted from now on. `loop` outlives the table.
  void measure(const Loop& loop) { clock_ = &loop; }
  const CallTable& calls() const { return calls_; }

 private:
  std::map<std::string, Method> methods_;
  const Loop* clock_ = nullptr;
  mutable CallTable calls_;
};

}  // namespace mendfs::rpc
