# scripts/bench --system needs these two, and so does its test.
foreach(tool load wire)
  add_executable(bench_${tool} ${tool}/main.cpp)
  target_link_libraries(bench_${tool} PRIVATE mendfs_flags Threads::Threads)
endforeach()

# bench/disks.py puts one under each dataserver.
add_executable(bench_hard_disk hard_disk/main.cpp)
target_include_directories(bench_hard_disk PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(bench_hard_disk PRIVATE mendfs_flags PkgConfig::fuse3 Threads::Threads)

# bench/scale.py fills its servers with it.
add_executable(bench_fill EXCLUDE_FROM_ALL fill/main.cpp)
target_link_libraries(bench_fill PRIVATE mendfs_namespace mendfs_store mendfs_kv mendfs_posix)

option(MENDFS_BENCH "Build the benchmarks" OFF)
if(NOT MENDFS_BENCH)
  return()
endif()
find_package(benchmark REQUIRED)

# One program of micro-benchmarks for what every request pays: scripts/bench runs it.
add_executable(microbench checksum_bench.cpp frame_bench.cpp kv_bench.cpp log_bench.cpp namespace_bench.cpp
  protocol_bench.cpp store_bench.cpp xml_bench.cpp)
target_link_libraries(microbench PRIVATE mendfs_log mendfs_namespace mendfs_store mendfs_kv mendfs_posix
  benchmark::benchmark benchmark::benchmark_main)

# Counts of clusters that are too large for one machine: scripts/bench --simulated.
add_executable(simulated_servers simulated_servers.cpp)
target_link_libraries(simulated_servers PRIVATE mendfs_simcluster)
