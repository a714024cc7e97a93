#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/s3_parsers.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  mendfs::gateway::s3::parse_as_request(mendfs::fuzz::text_from(data, size));
  return 0;
}
