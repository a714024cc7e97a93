// What a mount reports of files that it has written or read: sizes, times, and that it writes no more.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

/// What a writer learnt: sizes only cover acknowledged bytes and count under the cut number they were seen with
/// (Stale otherwise: fetch the attributes, look again, resend). Logs have it; mounts send a ReportRequest.
struct SettleRequest {
  static constexpr bool kMayChange = true;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber inode = 0;
  std::uint64_t cut = 0;
  std::optional<std::uint64_t> size;  // the file has at least this many bytes
  std::optional<std::int64_t> mtime;
  std::optional<std::int64_t> atime;
  bool close_write = false;  // the session writes no more for now: drop the mark
  // Of a chmod or chown that came meanwhile, as in fs.setattr.
  std::optional<std::uint32_t> mode;
  std::optional<std::uint32_t> uid;
  std::optional<std::uint32_t> gid;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("cut", cut);
    v("size", size);
    v("mtime", mtime);
    v("atime", atime);
    v("close_write", close_write);
    v("mode", mode);
    v("uid", uid);
    v("gid", gid);
  }
};

/// A settlement that also says when all of it happened, by the metaserver's clock: as the mount has shown it since.
struct ReportRequest : SettleRequest {
  static constexpr const char* kMethod = "fs.report";
  std::int64_t ctime = 0;     // what others did later counts more; not above the inode's: nothing has changed
  bool is_mtime_set = false;  // by utimes, and not by a write
  bool has_holes = false;     // the writer has left some
  bool ends_in_hole = false;  // by fallocate: no block tells the dataservers how long it is
  template <class V>
  void fields(V& v) {
    SettleRequest::fields(v);
    v("ctime", ctime);
    v("is_mtime_set", is_mtime_set);
    v("has_holes", has_holes);
    v.since(18, "ends_in_hole", ends_in_hole);
  }
};

/// Reports of many files at once. Which of them were taken says MetaReply::touched.
struct ReportManyRequest {
  static constexpr const char* kMethod = "fs.report_many";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  static constexpr std::size_t kCountMax = 256;
  CallHeader call;                     // those of the reports are empty
  std::vector<ReportRequest> reports;  // at most kCountMax
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("reports", reports);
  }
};

/// Inodes of any kind that were read, and when. A time that is older than the inode's atime changes nothing, nor does
/// an inode that is gone.
struct RecordReadsRequest {
  static constexpr const char* kMethod = "fs.record_reads";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  static constexpr std::size_t kCountMax = 256;
  struct Read {
    InodeNumber inode = 0;
    std::int64_t atime = 0;
    template <class V>
    void fields(V& v) {
      v("inode", inode);
      v("atime", atime);
    }
  };
  CallHeader call;
  std::vector<Read> reads;  // at most kCountMax
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("reads", reads);
  }
};

/// The session has closed these files, and has nothing to tell of them: its write marks go. Files that are gone are
/// passed over.
struct UnmarkRequest {
  static constexpr const char* kMethod = "fs.unmark";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  std::vector<InodeNumber> inodes;  // at most kUnmarkCountMax
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inodes", inodes);
  }
};
constexpr std::size_t kUnmarkCountMax = 256;

/// Bytes that this session wrote from `size` on were given up and never acknowledged: they are cut off, unless others
/// count on them. Bytes below the size that the file has stay, as they do while somebody else is writing it.
struct AbandonRequest {
  static constexpr const char* kMethod = "fs.abandon";
  static constexpr bool kMayChange = true;
  using Reply = Attributes;
  CallHeader call;
  InodeNumber inode = 0;
  std::uint64_t size = 0;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("size", size);
  }
};

}  // namespace mendfs::protocol
