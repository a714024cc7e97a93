#include "base/release.h"

namespace mendfs {

Release own_release() {
  Release release{oldest_level(), newest_level(), MENDFS_VERSION};
  if (release.newest != kLevel) release.version += "+level" + std::to_string(release.newest);
  return release;
}

}  // namespace mendfs
