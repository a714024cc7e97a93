#include <deque>

#include "mirror/base/paths.h"
#include "mirror/base/stream.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace mendfs;
  using namespace mendfs::mirror;
  const std::string_view input = fuzz::text_from(data, size);
  std::deque<Record> records;
  (void)StreamReader().feed(input, records);
  MENDFS_ASSERT(records.empty());

  // No input has the right checksum by chance. So it is also the body of a frame, alone and behind a good beginning.
  for (const bool is_begun : {false, true}) {
    Head head;
    head.name = "monday";
    StreamWriter beginning;
    beginning.add(head);
    beginning.add(Enter());
    constexpr std::size_t kFrameHead = 8;
    std::string body = beginning.take().substr(kStreamMagic.size() + kFrameHead);
    body.resize(is_begun ? body.size() - sizeof(Digest) : 0);
    records.clear();
    (void)StreamReader().feed(std::string(kStreamMagic) + protocol::FrameChainWriter().frame(body.append(input)),
                              records);

    // What has passed is written, and passes again.
    StreamWriter writer;
    for (const Record& record : records) {
      writer.add(record);
      if (const Head* const one = std::get_if<Head>(&record)) {
        const PathSet lacking(one->lacking);
        for (const std::string& path : one->lacking) MENDFS_ASSERT(lacking.contains(path));
      }
      if (const Entry* const one = std::get_if<Entry>(&record)) MENDFS_ASSERT(is_entry_name(one->place.name));
    }
    std::deque<Record> again;
    MENDFS_ASSERT(StreamReader().feed(writer.take(), again).ok() && again.size() == records.size());
  }
  return 0;
}
