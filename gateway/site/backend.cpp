#include "gateway/site/backend.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/name_size.h"
#include "block/placement.h"
#include "gateway/http/text_source.h"

namespace mendfs::gateway {
namespace {

constexpr std::string_view kNodePrefix = "node";

Error no_file() {
  return {ErrorCode::InvalidArgument, "no file: send a form (multipart/form-data) with the file in its field \"file\""};
}

}  // namespace

Task<Result<FormFile>> take_form_file(Exchange& exchange, Backend& backend, std::string naming_field, Quorum quorum) {
  const std::optional<std::string> boundary = boundary_in(exchange.request().find("Content-Type").value_or(""));
  if (!boundary) co_return no_file();
  FormData form(exchange, *boundary);
  const bool is_named_by_field = !naming_field.empty();
  std::string name;  // "": not known yet
  std::optional<Collection::Received> file;
  FormFile taken;
  while (true) {
    MENDFS_CO_TRY(const std::optional<FormPart> part, co_await form.next());
    if (!part) break;
    if (part->name == "file" && part->file_name) {
      if (file)
        co_return Error{ErrorCode::InvalidArgument, "a form has one file: this one has more, and none is stored"};
      taken.sent_name = *part->file_name;
      if (!is_named_by_field) name = taken.sent_name;
      if (!is_named_by_field) MENDFS_CO_TRY_VOID(check_name(name));
      Result<Collection::Received> received = co_await backend.files.receive(name, form, quorum);
      if (!received) co_return received.error();
      file.emplace(std::move(*received));
    } else if (is_named_by_field && part->name == naming_field) {
      MENDFS_CO_TRY(name, co_await read_text(form, kNameSizeMax));
      MENDFS_CO_TRY_VOID(check_name(name));
      // The ID of a file that is there stands for its name.
      const Result<Collection::Item> known = co_await backend.files.find(name);
      if (!known && known.code() != ErrorCode::NotFound) co_return known.error();
      if (known) name = known->name;
    }
  }
  if (!file) co_return no_file();
  if (name.empty()) co_return Error{ErrorCode::InvalidArgument, "the form has no field \"" + naming_field + "\""};
  Condition condition = condition_of(exchange.request());
  MENDFS_CO_TRY(taken.added, co_await backend.files.put(std::move(name), std::move(*file), std::move(condition)));
  co_return taken;
}

std::vector<std::uint32_t> slots_of(const Backend& backend, const protocol::Attributes& attributes,
                                    std::uint64_t offset, std::uint64_t size) {
  const Layout& layout = attributes.layout;
  std::vector<std::uint32_t> slots;
  if (size == 0 || layout.slot_count == 0) return slots;
  const BlockIndex first = offset / layout.block_size;
  const BlockIndex last = (offset + size - 1) / layout.block_size;
  for (const BlockIndex block : column_starts(first, last + 1, layout))
    for (const Slot slot : holders_of(backend, block, layout)) slots.push_back(slot);
  std::sort(slots.begin(), slots.end());
  slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
  return slots;
}

std::vector<Slot> holders_of(const Backend& backend, BlockIndex block, const Layout& layout) {
  const auto lists = backend.tree.filesystem().lists();
  const HolderList* list = lists->find(range_of(block, layout));
  return list == nullptr ? std::vector<Slot>() : list->slots();
}

std::string node_name(std::uint32_t slot) { return fmt::format("{}{}", kNodePrefix, slot + 1); }

std::optional<std::uint32_t> slot_named(const std::string& node) {
  std::uint32_t number = 0;
  if (!node.starts_with(kNodePrefix)) return std::nullopt;
  (void)std::from_chars(node.data() + kNodePrefix.size(), node.data() + node.size(), number);
  if (number == 0 || node_name(number - 1) != node) return std::nullopt;
  return number - 1;
}

}  // namespace mendfs::gateway
