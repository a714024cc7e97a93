#pragma once

namespace mendfs::gateway::s3 {

/// This folder of a bucket has a folder for each unfinished multipart upload. No key has this name in it.
constexpr const char* kUploadsFolder = ".s3-uploads";

}  // namespace mendfs::gateway::s3
