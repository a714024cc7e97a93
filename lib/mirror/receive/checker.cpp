#include "mirror/receive/checker.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "block/checksum.h"
#include "mirror/base/jobs.h"
#include "mirror/base/paths.h"
#include "mirror/base/read_file.h"
#include "mirror/receive/older_damage.h"

namespace mendfs::mirror {
namespace {

struct CheckedFile {
  CheckedFile(Folder& folder, std::string its_path, const SeenFile& seen)
      : path(std::move(its_path)),
        origin(seen.origin),
        size(seen.attributes.size),
        bytes(folder.loop(), folder.files(), seen.attributes) {}
  std::string path;
  InodeNumber origin = 0;
  std::uint64_t size = 0;
  ReadFile bytes;
  std::uint64_t checked_until = 0;
  bool is_reported = false;
};

class Checker {
 public:
  Checker(Folder& folder, InodeNumber top) : folder_(folder), top_(top), jobs_(folder.loop()) {}

  Task<Result<void>> take(Record record);
  Task<Result<Report>> finish() {
    MENDFS_CO_TRY_VOID(co_await jobs_.until_done());
    report_.differing = differing_.paths();
    co_return std::move(report_);
  }
  /// The files whose bytes are wrong or unreadable at the target. Call it after finish().
  DamagedFiles take_damaged() { return std::move(damaged_); }

 private:
  struct Entered {
    MaybeFile found;
    std::size_t parent_path_size = 0;
    std::uint64_t name_count = 0;  // of those that the stream has too
  };

  /// Reports a name that is missing, unless its folder is.
  Task<Result<MaybeFile>> find(std::string name);
  Task<Result<void>> leave(FileState state);
  Task<Result<void>> begin_file(Entry entry);
  /// The source has a hole from the last piece up to `end`.
  Task<Result<void>> check_zeros(std::uint64_t end);
  /// Without a digest, the bytes must be zeros.
  Task<Result<void>> check_piece(std::shared_ptr<CheckedFile> file, Stretch piece, std::optional<Digest> digest);
  void report(const std::string& path, const char* what) {
    report_.add_problem(path, what);
    differing_.add(path);
  }
  void report(CheckedFile& file, const char* what) {
    if (!std::exchange(file.is_reported, true)) report(file.path, what);
  }

  Folder& folder_;
  InodeNumber top_;
  std::vector<Entered> folders_;
  std::string path_;
  std::shared_ptr<CheckedFile> file_;  // null: its bytes need no check
  Report report_;
  PathSet differing_;
  DamagedFiles damaged_;
  Jobs jobs_;  // last: they use all of the above
};

Task<Result<MaybeFile>> Checker::find(std::string name) {
  if (folders_.empty()) co_return co_await find_name(folder_.files(), top_, std::string());
  const InodeNumber directory = as_directory(folders_.back().found);
  MENDFS_CO_TRY(MaybeFile found, co_await find_name(folder_.files(), directory, name));
  if (found) ++folders_.back().name_count;
  if (!found && directory != 0) report(path_ + "/" + name, ": the target lacks it");
  co_return found;
}

Task<Result<void>> Checker::leave(FileState state) {
  const Entered last = std::move(folders_.back());
  folders_.pop_back();
  if (last.found && state_of(*last.found) != state) report(path_, ": its type, owner, mode, time or attributes differ");
  protocol::CompareRequest request;
  request.after = as_directory(last.found);
  std::uint64_t count = 0;
  for (bool is_all = request.after == 0; !is_all;) {
    MENDFS_CO_TRY(const protocol::CompareRequest::Answer page, co_await folder_.files().compare(request));
    count += page.pairs.size();
    request.cookie = page.next;
    is_all = page.end;
  }
  if (count != last.name_count) report(path_, ": the target has more names in it");
  path_.resize(last.parent_path_size);
  co_return Result<void>();
}

Task<Result<void>> Checker::begin_file(Entry entry) {
  ++report_.file_count;
  std::string path = path_ + "/" + entry.place.name;
  MENDFS_CO_TRY(const MaybeFile found, co_await find(std::move(entry.place.name)));
  if (found && state_of(*found) != entry.state)
    report(path, ": its type, size, owner, mode, time or attributes differ");
  else if (found && entry.state.size > 0)
    file_ = std::make_shared<CheckedFile>(folder_, std::move(path), *found);
  co_return Result<void>();
}

Task<Result<void>> Checker::check_piece(std::shared_ptr<CheckedFile> file, Stretch piece,
                                        std::optional<Digest> digest) {
  if (file->is_reported) co_return Result<void>();
  const Result<Buffer> bytes = co_await file->bytes.read(piece);
  if (!bytes.ok() && bytes.code() != ErrorCode::Io) co_return bytes.error();
  const auto is_zero = [](std::byte byte) { return byte == std::byte{0}; };
  if (bytes.ok() && (digest ? sha256(*bytes) == *digest : std::ranges::all_of(bytes->view(), is_zero)))
    co_return Result<void>();
  if (!file->is_reported) damaged_.emplace(file->path, DamagedFile{file->bytes.attributes(), file->origin});
  report(*file, bytes.ok() ? ": its bytes differ" : ": the target cannot read it");
  co_return Result<void>();
}

Task<Result<void>> Checker::check_zeros(std::uint64_t end) {
  for (Stretch rest{file_->checked_until, end}; !rest.empty() && !file_->is_reported;) {
    MENDFS_CO_TRY(Stretch data, co_await file_->bytes.find_data(rest));
    rest.begin = data.end = std::min(data.end, data.begin + kPieceSizeMax);
    if (!data.empty()) MENDFS_CO_TRY_VOID(co_await jobs_.start(check_piece(file_, data, std::nullopt)));
  }
  co_return Result<void>();
}

Task<Result<void>> Checker::take(Record record) {
  if (const Enter* const enter = std::get_if<Enter>(&record)) {
    MENDFS_CO_TRY(MaybeFile found, co_await find(enter->place.name));
    folders_.push_back({std::move(found), path_.size(), 0});
    if (folders_.size() > 1) path_ += "/" + enter->place.name;
    co_return Result<void>();
  }
  if (Leave* const end = std::get_if<Leave>(&record)) co_return co_await leave(std::move(end->state));
  if (Entry* const entry = std::get_if<Entry>(&record)) co_return co_await begin_file(std::move(*entry));
  if (!file_) co_return Result<void>();
  if (const Check* const check = std::get_if<Check>(&record)) {
    MENDFS_CO_TRY_VOID(co_await check_zeros(check->offset));
    const Stretch piece{check->offset, check->offset + check->size};
    file_->checked_until = piece.end;
    co_return co_await jobs_.start(check_piece(file_, piece, check->digest));
  }
  if (std::holds_alternative<Unreadable>(record)) report(*file_, ": its source cannot be read");
  MENDFS_CO_TRY_VOID(co_await check_zeros(file_->size));
  file_.reset();
  co_return Result<void>();
}

}  // namespace

Task<Result<Report>> check_stream(Folder& folder, Wire& wire, Head head) {
  MENDFS_CO_TRY(std::vector<Snapshot> all, co_await folder.snapshots());
  const Snapshot* const own = with_key(all, head.key);
  if (own == nullptr) co_return Error{ErrorCode::NotFound, folder.path() + ": it has no snapshot " + head.name};
  Checker checker(folder, own->top);
  for (;;) {
    MENDFS_CO_TRY(Record record, co_await wire.next());
    if (std::holds_alternative<End>(record)) break;
    MENDFS_CO_TRY_VOID(co_await checker.take(std::move(record)));
  }
  MENDFS_CO_TRY(Report report, co_await checker.finish());
  report.snapshot = own->name;
  report.is_check = true;
  all.resize(own - all.data() + 1);
  MENDFS_CO_TRY(const std::vector<std::string> older,
                co_await find_older_damage(folder, std::move(all), checker.take_damaged()));
  // These lines are kept even if the list of files is cut short. A folder has at most 256 snapshots.
  report.problems.insert(report.problems.end(), older.begin(), older.end());
  report.problem_count += older.size();
  co_return report;
}

}  // namespace mendfs::mirror
