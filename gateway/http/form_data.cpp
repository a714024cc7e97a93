#include "gateway/http/form_data.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "gateway/http/message.h"

namespace mendfs::gateway {
namespace {

constexpr std::size_t kWindowSize = 64u << 10;
constexpr std::size_t kPartHeadSizeMax = 8u << 10;
constexpr std::size_t kBoundarySizeMax = 70;  // RFC 2046
constexpr std::string_view kLineEnd = "\r\n";

Error no_form(const char* sentence) { return {ErrorCode::Malformed, sentence}; }

/// Takes a value off `text`, which begins behind its opening quote. Browsers, curl and most libraries write `"` as %22,
/// and a backslash as it is. Some write `\"` and `\\`: they are known by a quote that cannot be the value's end.
std::string take_quoted(std::string_view& text) {
  const std::size_t quote = std::min(text.find('"'), text.size());
  const std::string_view rest = text.substr(std::min(quote + 1, text.size()));
  const std::size_t next = rest.find_first_not_of(" \t");
  const bool is_end =
      next == std::string_view::npos || (rest[next] == ';' && std::count(rest.begin(), rest.end(), '"') % 2 == 0);
  const bool has_escapes = !is_end && text.substr(0, quote).ends_with('\\');
  std::string value;
  for (; !text.empty() && text.front() != '"'; text.remove_prefix(1)) {
    if (has_escapes && (text.starts_with("\\\"") || text.starts_with("\\\\"))) text.remove_prefix(1);
    value.push_back(text.front());
  }
  return value;
}

/// `TYPE; name="value"; ...`: the value of a parameter.
std::optional<std::string> parameter_in(std::string_view field, std::string_view name) {
  std::size_t at = field.find(';');
  while (at < field.size()) {
    at = field.find_first_not_of("; \t", at);
    const std::size_t equals = field.find('=', at);
    if (at >= field.size() || equals == std::string_view::npos) return std::nullopt;
    const std::string_view found = field.substr(at, equals - at);
    std::string value;
    at = equals + 1;
    if (at < field.size() && field[at] == '"') {
      std::string_view rest = field.substr(at + 1);
      value = take_quoted(rest);
      at = field.find(';', field.size() - rest.size());
    } else {
      const std::size_t end = std::min(field.find(';', at), field.size());
      value = field.substr(at, end - at);
      at = end;
    }
    if (equals_in_any_case(found, name)) return value;
  }
  return std::nullopt;
}

/// Old browsers send the whole path, of Windows too. Elsewhere a backslash is a letter like others.
std::string without_folders(const std::string& path) {
  const bool is_on_share = path.starts_with("\\\\") && path.find('\\', 2) != std::string::npos;
  const bool is_of_windows = is_on_share || path.find(":\\") == 1;
  return path.substr(path.find_last_of(is_of_windows ? "/\\" : "/") + 1);
}

/// Quotes and line ends come as browsers write them (HTML, "Multipart form data").
std::string plain_file_name(std::string name) {
  name = without_folders(name);
  for (const auto& [written, meant] : {std::pair{"%22", "\""}, std::pair{"%0D", "\r"}, std::pair{"%0A", "\n"}})
    for (std::size_t at = name.find(written); at != std::string::npos; at = name.find(written, at + 1))
      name.replace(at, 3, meant);
  return name;
}

/// What filename*=utf-8''na%C3%AFve.txt says (RFC 8187). Some clients send names so that are not ASCII.
std::optional<std::string> extended_value(const std::string& value) {
  const std::size_t language = value.find('\'');
  const std::size_t text = language == std::string::npos ? language : value.find('\'', language + 1);
  if (text == std::string::npos || !equals_in_any_case(std::string_view(value).substr(0, language), "utf-8"))
    return std::nullopt;
  return decode_percent(std::string_view(value).substr(text + 1));
}

FormPart parse_part_head(std::string_view head) {
  FormPart part;
  while (!head.empty()) {
    const std::size_t end = std::min(head.find(kLineEnd), head.size());
    const std::string_view line = head.substr(0, end);
    head.remove_prefix(std::min(end + kLineEnd.size(), head.size()));
    constexpr std::string_view kField = "content-disposition:";
    if (!equals_in_any_case(line.substr(0, kField.size()), kField)) continue;
    part.name = parameter_in(line, "name").value_or("");
    part.file_name = parameter_in(line, "filename");
    if (part.file_name) part.file_name = plain_file_name(std::move(*part.file_name));
    const std::optional<std::string> extended = parameter_in(line, "filename*");
    if (const auto name = extended ? extended_value(*extended) : std::nullopt) part.file_name = without_folders(*name);
  }
  return part;
}

}  // namespace

std::optional<std::string> boundary_in(std::string_view content_type) {
  constexpr std::string_view kType = "multipart/form-data";
  if (!equals_in_any_case(content_type.substr(0, kType.size()), kType)) return std::nullopt;
  std::optional<std::string> boundary = parameter_in(content_type, "boundary");
  if (boundary && (boundary->empty() || boundary->size() > kBoundarySizeMax)) return std::nullopt;
  return boundary;
}

FormData::FormData(ByteSource& body, const std::string& boundary)
    : body_(body), delimiter_("\r\n--" + boundary), window_(Buffer::allocate(kWindowSize)) {
  // The first delimiter may stand at the very beginning, where no line ends before it.
  std::memcpy(window_.writable().data(), kLineEnd.data(), kLineEnd.size());
  end_ = kLineEnd.size();
}

Task<Result<void>> FormData::fill() {
  std::memmove(window_.writable().data(), window_.data() + begin_, end_ - begin_);
  end_ -= std::exchange(begin_, 0);
  MENDFS_CO_TRY(const std::size_t size, co_await body_.read(window_.slice(end_, window_.size() - end_)));
  if (size == 0 && end_ < window_.size()) is_ended_ = true;
  end_ += size;
  co_return Result<void>{};
}

Task<Result<std::size_t>> FormData::read(Buffer room) {
  std::size_t filled = 0;
  while (is_in_part_ && filled < room.size()) {
    const std::size_t delimiter = view().find(delimiter_);
    // The end of what is here may be the beginning of the delimiter.
    const bool is_found = delimiter != std::string_view::npos;
    const std::size_t sure = is_found ? delimiter : view().size() - std::min(view().size(), delimiter_.size() - 1);
    const std::size_t size = std::min(sure, room.size() - filled);
    std::memcpy(room.writable().data() + filled, view().data(), size);
    begin_ += size;
    filled += size;
    if (is_found && size == delimiter) {
      begin_ += delimiter_.size();
      is_in_part_ = false;
    } else if (size == sure) {
      if (is_ended_) co_return no_form("the form breaks off within a part");
      MENDFS_CO_TRY_VOID(co_await fill());
    }
  }
  co_return filled;
}

/// From behind a delimiter to the empty line; "--" stands behind the last one.
Task<Result<std::string>> FormData::read_part_head() {
  constexpr std::string_view kHeadEnd = "\r\n\r\n";
  while (true) {
    if (view().starts_with("--")) co_return std::string("--");
    const std::size_t end = view().find(kHeadEnd);
    if (end != std::string_view::npos && end <= kPartHeadSizeMax) {
      std::string head(view().substr(0, end));
      begin_ += end + kHeadEnd.size();
      co_return head;
    }
    if (is_ended_) co_return no_form("the form breaks off before its last part");
    if (view().size() > kPartHeadSizeMax) co_return no_form("a part of the form has a head of more than 8 KiB");
    MENDFS_CO_TRY_VOID(co_await fill());
  }
}

Task<Result<std::optional<FormPart>>> FormData::next() {
  const Buffer waste = Buffer::allocate(kWindowSize);
  while (is_in_part_) {
    const Result<std::size_t> skipped = co_await read(waste);
    if (!skipped) co_return skipped.error();
  }
  MENDFS_CO_TRY(const std::string head, co_await read_part_head());
  if (head == "--") co_return std::optional<FormPart>();
  if (++part_count_ > kPartsMax) co_return no_form("a form has at most 100 parts");
  is_in_part_ = true;
  co_return std::optional(parse_part_head(head));
}

}  // namespace mendfs::gateway
