// Registers the member functions of one object as XML-RPC methods.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "rpc/method_table.h"

namespace mendfs::protocol {

/// Returns a function that takes the fields of an rpc::Method, with a member function of `owner` as the handler.
template <class Owner>
auto method_adder(rpc::MethodTable& methods, Owner* owner) {
  using Parameters = std::vector<rpc::Value>;
  using Handler = Task<Result<rpc::Value>> (Owner::*)(Parameters);
  return [&methods, owner](std::string name, std::string signature, std::string help, Handler handler,
                           Rights rights = Rights::All) {
    const auto call = [owner, handler](Parameters parameters) { return (owner->*handler)(std::move(parameters)); };
    methods.add({std::move(name), std::move(signature), std::move(help), call, rights});
  };
}

}  // namespace mendfs::protocol
