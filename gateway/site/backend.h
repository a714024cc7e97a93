// What the protocols of the gateway share: the files of its folder, and the servers behind them. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/files/collection.h"
#include "gateway/files/tree.h"
#include "gateway/files/upload.h"
#include "gateway/http/form_data.h"
#include "gateway/site/cluster.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

struct Backend {
  Tree& tree;
  Uploads& uploads;
  Collection& files;
  Cluster& cluster;
  Threads& threads;
  std::vector<std::uint16_t> node_ports;  // the k-th stands for the dataserver of slot k
};

struct FormFile {
  Collection::Added added;
  std::string sent_name;  // that the file had in the form
};
/// Puts the field "file" of a form into the folder once the whole form is there: under the name that it was uploaded
/// with, or, unless that is empty, under the one that another field gives it. The request's conditions are about the
/// file of that name.
Task<Result<FormFile>> take_form_file(Exchange& exchange, Backend& backend, std::string naming_field, Quorum quorum);

/// The slots that have blocks of [offset, offset + size) of a file, in their order.
std::vector<std::uint32_t> slots_of(const Backend& backend, const protocol::Attributes& attributes,
                                    std::uint64_t offset, std::uint64_t size);

/// Of a block, the primary first. None: the gateway does not know them yet.
std::vector<Slot> holders_of(const Backend& backend, BlockIndex block, const Layout& layout);

/// "node1" is slot 0. Nothing for another name.
std::optional<std::uint32_t> slot_named(const std::string& node);
std::string node_name(std::uint32_t slot);

}  // namespace mendfs::gateway
