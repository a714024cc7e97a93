// checkpoint.export: the metadata as of one moment, as the bytes of a file (protocol/control/export_file.h). The caller
// fetches them piece by piece from a view of the store, while all other work goes on. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/rescue/state_export.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class ExportMethods {
 public:
  /// Somebody listens to `member` for as long as this lives, so its store stays.
  explicit ExportMethods(Leading& leading) : leading_(leading), turn_(leading.loop) {}

  void add_to(rpc::MethodTable& methods);

 private:
  struct Export {
    Time asked{};
    std::unique_ptr<StateExport> source;
    std::uint64_t offset = 0;  // of `bytes` in the file
    std::string bytes;         // that the caller may not have yet
  };

  Task<Result<rpc::Value>> begin();
  Task<Result<rpc::Value>> read(std::vector<rpc::Value> parameters);
  Task<void> forget_when_idle(std::string id);

  Leading& leading_;
  std::map<std::string, std::shared_ptr<Export>> exports_;  // one may be forgotten while a read waits for the disk
  Mutex turn_;                                              // one read at a time
  Scope scope_;                                             // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
