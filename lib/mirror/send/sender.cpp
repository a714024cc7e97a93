#include "mirror/send/sender.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <unordered_map>
#include <utility>

#include "block/checksum.h"
#include "env/future.h"
#include "mirror/base/change_walk.h"
#include "mirror/send/differences.h"
#include "mirror/send/moves.h"

namespace mendfs::mirror {
namespace {

constexpr std::size_t kRecordsAheadMax = 256;
constexpr std::uint64_t kBytesAheadMax = 16u << 20;
/// Beyond so many files whose other names are still to come, each name brings the bytes again.
constexpr std::size_t kOpenLinksMax = 1u << 20;
/// A short run is not worth a second walk.
constexpr Duration kCountBeginsAfter = std::chrono::seconds(2);

struct SourceFile {
  SourceFile(Folder& folder, const Step& step)
      : path(step.path), bytes(folder.loop(), folder.files(), step.after->attributes) {}
  std::string path;
  ReadFile bytes;
  bool is_reported = false;
};

class Sender {
 public:
  Sender(Folder& folder, Wire& wire, Sending sending)
      : folder_(folder),
        wire_(wire),
        sending_(std::move(sending)),
        base_(sending_.base ? sending_.base->top : 0),
        from_(sending_.from.value_or(Position())),
        walk_(new_walk()),
        moves_(folder.files(), base_, sending_.snapshot.top, sending_.whole) {}

  Task<Result<Report>> run();

 private:
  /// A record that is on its way, while later ones are read.
  struct Ahead {
    Future<Result<Record>> record;
    std::uint64_t size = 0;
  };

  ChangeWalk new_walk() const { return {folder_.files(), base_, sending_.snapshot.top, sending_.whole, from_.places}; }
  Head head() const;
  Task<Result<void>> send_step(Step step);
  Task<Result<void>> send_folder(Step step);
  Task<Result<void>> send_file(Step step);
  /// Returns the file of the base snapshot that it is made from, and names that in `entry`.
  Task<Result<MaybeFile>> find_base(Step& step, Entry& entry);
  /// Returns whether an earlier name has brought the file.
  bool count_name(const SeenFile& file);
  Task<Result<void>> send_stretch(std::shared_ptr<SourceFile> file, Stretch part, std::uint64_t keep);
  Task<void> read_piece(std::shared_ptr<SourceFile> file, Stretch piece, Promise<Result<Record>> promise);
  Task<Result<void>> add(Record record);
  /// Writes what is ready, and waits until no more than so many records are ahead.
  Task<Result<void>> write_ahead(std::size_t count_max);
  Task<void> count_total();

  Folder& folder_;
  Wire& wire_;
  const Sending sending_;
  const InodeNumber base_;
  Position from_;
  ChangeWalk walk_;
  Moves moves_;
  BasePaths base_paths_;
  std::unordered_map<InodeNumber, std::uint32_t> names_to_come_;
  std::deque<Ahead> ahead_;
  std::uint64_t bytes_ahead_ = 0;
  std::optional<std::uint64_t> total_;  // until it is sent
  Report report_;
  Scope scope_;  // last: its coroutines use all of the above
};

Head Sender::head() const {
  Head head;
  head.key = sending_.snapshot.key;
  head.name = sending_.snapshot.name;
  head.time = sending_.snapshot.time;
  if (sending_.base) {
    head.base = sending_.base->key;
    head.base_name = sending_.base->name;
  }
  head.whole = sending_.whole.paths();
  head.lacking = sending_.snapshot.lacking();
  head.is_resumed = sending_.from.has_value();
  head.is_check = sending_.is_check;
  return head;
}

Task<Result<Report>> Sender::run() {
  report_.snapshot = sending_.snapshot.name;
  if (sending_.wants_total) scope_.spawn(count_total());
  MENDFS_CO_TRY_VOID(co_await wire_.put_now(head()));
  for (;;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk_.next());
    if (!step) break;
    MENDFS_CO_TRY_VOID(co_await send_step(std::move(*step)));
  }
  MENDFS_CO_TRY_VOID(co_await write_ahead(0));
  MENDFS_CO_TRY_VOID(co_await wire_.put_now(End()));
  co_return std::move(report_);
}

Task<Result<void>> Sender::send_step(Step step) {
  if (step.kind == Step::Kind::Enter) return send_folder(std::move(step));
  if (step.kind == Step::Kind::File) return send_file(std::move(step));
  if (step.kind == Step::Kind::Remove) return add(Remove{std::move(step.place)});
  base_paths_.leave();
  return add(Leave{state_of(*step.after)});
}

Task<Result<void>> Sender::send_folder(Step step) {
  Enter enter{std::move(step.place), step.is_new, std::nullopt};
  if (!step.path.empty() && (!step.before || step.before->origin != step.after->origin)) {
    MENDFS_CO_TRY(std::optional<Moves::Former> former, co_await moves_.find(*step.after));
    if (former) {
      walk_.compare_with(former->inode);
      enter.from = std::move(former->path);
    }
  }
  base_paths_.enter(step.path, enter.from);
  co_return co_await add(std::move(enter));
}

Task<Result<MaybeFile>> Sender::find_base(Step& step, Entry& entry) {
  MaybeFile base = std::move(step.before);
  std::string path = base_paths_.of(step.path);
  const bool may_be_linked = step.after->attributes.link_count > 1 && sending_.whole.contains(path);
  if (!base || base->origin != step.after->origin || may_be_linked) {
    MENDFS_CO_TRY(std::optional<Moves::Former> former, co_await moves_.find(*step.after));
    if (former) {
      MENDFS_CO_TRY(base, co_await see_inode(folder_.files(), former->inode));
      entry.from = path = std::move(former->path);
    }
  }
  const bool is_fit = base && (base->attributes.mode & S_IFMT) == (entry.state.mode & S_IFMT);
  co_return is_fit && !sending_.whole.contains(path) ? std::move(base) : MaybeFile();
}

bool Sender::count_name(const SeenFile& file) {
  const auto known = names_to_come_.find(file.origin);
  if (known == names_to_come_.end()) {
    if (names_to_come_.size() < kOpenLinksMax) names_to_come_[file.origin] = file.attributes.link_count - 1;
    return false;
  }
  if (--known->second == 0) names_to_come_.erase(known);
  return true;
}

Task<Result<void>> Sender::send_file(Step step) {
  ++report_.file_count;
  const SeenFile& file = *step.after;
  Entry entry;
  entry.place = step.place;
  entry.state = state_of(file);
  MENDFS_CO_TRY(const MaybeFile base, co_await find_base(step, entry));
  const bool is_linked = file.attributes.link_count > 1 && !sending_.is_check;
  if (is_linked) entry.link = file.origin;
  if (base && have_same_bytes(*base, file))
    entry.bytes = Entry::Bytes::Same;
  else if (is_linked && count_name(file))
    entry.bytes = Entry::Bytes::OfLinked;
  const bool has_bytes = entry.bytes == Entry::Bytes::Follow && entry.state.size > 0;
  Differences differences(folder_.files(), has_bytes ? base : MaybeFile(), file);
  entry.keep = entry.bytes == Entry::Bytes::Same ? entry.state.size : differences.keep();
  // The first file is the one of the position, if that has an offset.
  const std::uint64_t begun = std::exchange(from_.offset, 0);
  if (has_bytes && entry.keep == from_.keep && begun <= entry.state.size) entry.resumed_at = begun;
  std::uint64_t offset = entry.resumed_at;
  MENDFS_CO_TRY_VOID(co_await add(std::move(entry)));
  const auto source = has_bytes ? std::make_shared<SourceFile>(folder_, step) : nullptr;
  while (has_bytes && !source->bytes.is_damaged()) {
    MENDFS_CO_TRY(const Stretch part, co_await differences.next(offset));
    if (part.empty()) break;
    MENDFS_CO_TRY_VOID(co_await send_stretch(source, part, differences.keep()));
    offset = part.end;
  }
  co_return co_await add(EntryEnd());
}

Task<Result<void>> Sender::send_stretch(std::shared_ptr<SourceFile> file, Stretch part, std::uint64_t keep) {
  while (!part.empty() && !file->bytes.is_damaged()) {
    MENDFS_CO_TRY(const Stretch data, co_await file->bytes.find_data(part));
    // Behind the kept bytes, the file has nothing that a hole would have to take away.
    if (const std::uint64_t end = std::min(data.begin, keep); part.begin < end) {
      Record hole = Hole{part.begin, end - part.begin};
      MENDFS_CO_TRY_VOID(co_await add(std::move(hole)));
    }
    for (Stretch piece{data.begin, data.begin}; piece.end < data.end && !file->bytes.is_damaged();) {
      piece = {piece.end, std::min(data.end, (piece.end / kPieceSizeMax + 1) * kPieceSizeMax)};
      auto [promise, future] = make_promise<Result<Record>>(folder_.loop());
      scope_.spawn(read_piece(file, piece, std::move(promise)));
      bytes_ahead_ += ahead_.emplace_back(Ahead{std::move(future), piece.end - piece.begin}).size;
      MENDFS_CO_TRY_VOID(co_await write_ahead(kRecordsAheadMax));
    }
    part.begin = data.end;
  }
  co_return Result<void>();
}

Task<void> Sender::read_piece(std::shared_ptr<SourceFile> file, Stretch piece, Promise<Result<Record>> promise) {
  const Result<Buffer> bytes = co_await file->bytes.read(piece);
  if (bytes.code() == ErrorCode::Io) {
    if (!std::exchange(file->is_reported, true)) report_.add_problem(file->path, ": its source cannot be read");
    promise.set(Record(Unreadable()));
  } else if (!bytes.ok()) {
    promise.set(Error{bytes.code(), folder_.path() + file->path + ": " + bytes.error().message});
  } else if (sending_.is_check) {
    promise.set(Record(Check{piece.begin, static_cast<std::uint32_t>(bytes->size()), sha256(*bytes)}));
  } else {
    promise.set(Record(Data{piece.begin, std::string(text_of(*bytes))}));
  }
}

Task<Result<void>> Sender::add(Record record) {
  auto [promise, future] = make_promise<Result<Record>>(folder_.loop());
  promise.set(std::move(record));
  ahead_.push_back({std::move(future), 0});
  return write_ahead(kRecordsAheadMax);
}

Task<Result<void>> Sender::write_ahead(std::size_t count_max) {
  while (!ahead_.empty() &&
         (ahead_.size() > count_max || bytes_ahead_ > kBytesAheadMax || ahead_.front().record.ready())) {
    MENDFS_CO_TRY(Record record, co_await ahead_.front().record);
    bytes_ahead_ -= ahead_.front().size;
    ahead_.pop_front();
    if (total_) {
      Record total = Total{*std::exchange(total_, std::nullopt)};
      MENDFS_CO_TRY_VOID(co_await wire_.put(std::move(total)));
    }
    MENDFS_CO_TRY_VOID(co_await wire_.put(std::move(record)));
  }
  co_return Result<void>();
}

Task<void> Sender::count_total() {
  co_await sleep_for(folder_.loop(), kCountBeginsAfter);
  ChangeWalk walk = new_walk();
  for (std::uint64_t bytes = 0;;) {
    const Result<std::optional<Step>> step = co_await walk.next();
    if (step.ok() && !*step) total_ = bytes;
    if (!step.ok() || !*step) co_return;
    if ((*step)->kind == Step::Kind::File) bytes += state_of(*(*step)->after).size;
  }
}

}  // namespace

Task<Result<Report>> send_stream(Folder& folder, Wire& wire, Sending sending) {
  if (sending.base) sending.whole.add_all(sending.base->lacking());
  Sender sender(folder, wire, std::move(sending));
  co_return co_await sender.run();
}

}  // namespace mendfs::mirror
