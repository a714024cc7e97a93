# Built by tests/fuzz/run with clang in a build of its own: libFuzzer needs the libraries instrumented.
function(mendfs_fuzzer name)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE ${ARGN})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
endfunction()

mendfs_fuzzer(xml_fuzz mendfs_rpc)
mendfs_fuzzer(frame_fuzz mendfs_protocol)
mendfs_fuzzer(message_fuzz mendfs_protocol)
mendfs_fuzzer(command_fuzz mendfs_namespace mendfs_simworld)
mendfs_fuzzer(log_fuzz mendfs_log)
mendfs_fuzzer(record_fuzz mendfs_store)
# Its library needs the client's, which takes long to build.
mendfs_fuzzer(stream_fuzz mendfs_protocol)
target_sources(stream_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/lib/mirror/base/stream.cpp
  ${PROJECT_SOURCE_DIR}/lib/mirror/base/paths.cpp)

# Only on request: it needs nearly all libraries, which take many minutes. sim_gateway runs the same in every build.
mendfs_fuzzer(gateway_fuzz mendfs_simgateway)
set_target_properties(gateway_fuzz PROPERTIES EXCLUDE_FROM_ALL ON)
# The same: it needs the client's library. unit_s3 gives it some thousand inputs in every build.
mendfs_fuzzer(s3_fuzz mendfs_s3)
set_target_properties(s3_fuzz PROPERTIES EXCLUDE_FROM_ALL ON)
