set(MENDFS_TEST_BATCH_SIZE 12 CACHE STRING "How many files of a test program are compiled together at most")

# Line tables take a seventh of the compiler's time. A failing test names its line itself, and the debug preset is for gdb.
if(NOT MENDFS_FUZZ)
  add_compile_options($<$<CONFIG:RelWithDebInfo>:-g0>)
endif()

# Catch2's main is compiled once; its header, the slowest to read, is precompiled there and shared by the unit tests.
# They run for a moment, so to optimise them would take longer than it saves.
add_library(mendfs_catch STATIC catch_main.cpp catch_header.cpp)
target_link_libraries(mendfs_catch PUBLIC Catch2::Catch2 mendfs_flags)
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  target_include_directories(mendfs_catch SYSTEM PUBLIC catch3)
endif()
# Assertions then have no try block of their own. An exception still fails its test case.
target_compile_definitions(mendfs_catch PUBLIC CATCH_CONFIG_FAST_COMPILE)
target_compile_options(mendfs_catch PRIVATE -O0)
target_precompile_headers(mendfs_catch PRIVATE <catch2/catch.hpp> <coroutine> <deque> <functional> <optional> <span>
  <unordered_map> <unordered_set> <variant>)
set_source_files_properties(catch_main.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)  # it includes it its own way

# mendfs_run(name label program arguments...): one test for ctest. The label is for scripts/test --only.
function(mendfs_run name label)
  set(seconds 900)
  if(MENDFS_SANITIZE)
    set(seconds 3000)  # the simulations among the unit tests are that much slower
  endif()
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${seconds} LABELS ${label}
    ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan_suppressions.txt")
endfunction()

# mendfs_run_long(name label program arguments...): a test that computes for minutes. Such tests begin first, one on
# each core, and have a low priority. So they use the time in which the tests with real servers wait.
function(mendfs_run_long name label)
  mendfs_run(${name} ${label} nice ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 4000 COST 1000 RESOURCE_GROUPS long:1)
endfunction()

# mendfs_use_batches(program): its files are compiled together if those of the libraries are. CMake leaves a file with
# COMPILE_DEFINITIONS of its own alone.
function(mendfs_use_batches program)
  set_target_properties(${program} PROPERTIES
    UNITY_BUILD "${compile_together}" UNITY_BUILD_BATCH_SIZE ${MENDFS_TEST_BATCH_SIZE})
endfunction()

# mendfs_optimise_only_libraries(program): its own files are compiled without optimisation, which is much faster. The
# linker takes the first copy of a template, so the optimised libraries are linked ahead of those files.
function(mendfs_optimise_only_libraries program)
  target_compile_options(${program} PRIVATE -O0)
  target_precompile_headers(${program} REUSE_FROM mendfs_catch)
  set(archives)
  get_target_property(pending ${program} LINK_LIBRARIES)
  while(pending)
    list(POP_FRONT pending library)
    if(library MATCHES "^mendfs_" AND NOT library MATCHES "_(catch|flags)$" AND NOT library IN_LIST archives)
      list(APPEND archives ${library})
      get_target_property(its_libraries ${library} LINK_LIBRARIES)
      list(APPEND pending ${its_libraries})
    endif()
  endwhile()
  list(TRANSFORM archives REPLACE ".+" "$<TARGET_FILE:\\0>")
  target_link_options(${program} PRIVATE LINKER:--whole-archive ${archives} LINKER:--no-whole-archive)
endfunction()

# mendfs_test(name folders libraries...): the sources of some folders of unit tests as one test program.
function(mendfs_test name folders)
  list(TRANSFORM folders APPEND /*.cpp)
  file(GLOB sources CONFIGURE_DEPENDS ${folders})
  add_executable(${name} ${sources})
  mendfs_use_batches(${name})
  target_link_libraries(${name} PRIVATE mendfs_catch ${ARGN})
  mendfs_optimise_only_libraries(${name})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  mendfs_run(${name} unit ${name})
endfunction()

# mendfs_simulation(name folder libraries...): the *_test.cpp of a folder as one optimised test program.
function(mendfs_simulation name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cpp)
  add_executable(${name} ${sources})
  mendfs_use_batches(${name})
  # The linker takes the first copy of a template, and those in mendfs_catch are not optimised.
  target_link_libraries(${name} PRIVATE ${ARGN} mendfs_catch)
  if(NOT MENDFS_SANITIZE)  # which have their own malloc
    target_link_libraries(${name} PRIVATE ${JEMALLOC_LIBRARY})
  endif()
endfunction()

# mendfs_cluster_tests(name folder): the same for tests of a whole cluster, which spend their time in the libraries.
function(mendfs_cluster_tests name folder)
  mendfs_simulation(${name} ${folder} mendfs_simcluster)
  mendfs_optimise_only_libraries(${name})
endfunction()

# The simulated world; tests of single parts use it too.
mendfs_library(simworld sim/world DEPENDS mendfs_env mendfs_block)
# Metaservers that agree on a log.
mendfs_library(raftgroup sim/raft/group DEPENDS mendfs_metaservice mendfs_simworld)

mendfs_test(unit_simworld unit/sim/world mendfs_simworld)
mendfs_test(unit_base unit/lib/base mendfs_base)
mendfs_test(unit_env unit/lib/env mendfs_env mendfs_simworld)
mendfs_test(unit_posix unit/lib/env/posix mendfs_posix)
mendfs_test(unit_block unit/lib/block mendfs_block mendfs_protocol)
mendfs_test(unit_kv unit/lib/kv mendfs_kv mendfs_posix)
mendfs_test(unit_rpc unit/lib/rpc mendfs_rpc mendfs_simworld)
mendfs_test(unit_protocol unit/lib/protocol mendfs_protocol mendfs_simworld)
mendfs_test(unit_client "unit/lib/client;unit/lib/client/*" mendfs_client mendfs_simworld)
mendfs_test(unit_cli unit/lib/cli mendfs_cli)
mendfs_test(unit_namespace unit/metaserver/namespace mendfs_namespace mendfs_simworld)
mendfs_test(unit_log unit/metaserver/log mendfs_log mendfs_simworld)
mendfs_test(unit_raft unit/metaserver/raft mendfs_raftgroup)
set_source_files_properties(unit/metaserver/raft/trace_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "MENDFS_TRACES=\"${CMAKE_CURRENT_SOURCE_DIR}/unit/metaserver/raft/traces\"")
set(features group commit cluster recovery rescue sessions health undo snapshots)
list(TRANSFORM features PREPEND unit/metaserver/)
mendfs_test(unit_decisions "${features}" mendfs_metaservice mendfs_simworld)
# Its model of the holders runs many seeds.
mendfs_simulation(unit_placement unit/metaserver/placement mendfs_metaservice mendfs_simworld)
mendfs_run(unit_placement unit unit_placement)
mendfs_test(unit_metaservice unit/metaserver/service mendfs_metaservice mendfs_simworld)
mendfs_test(unit_store unit/dataserver/store mendfs_store mendfs_simworld)
mendfs_test(unit_replication unit/dataserver/replication mendfs_replication mendfs_simworld)
mendfs_test(unit_rebuild unit/dataserver/rebuild mendfs_rebuild mendfs_simworld)
mendfs_test(unit_dataservice unit/dataserver/service mendfs_dataservice mendfs_simworld)
mendfs_test(unit_formats formats mendfs_fuse mendfs_namespace mendfs_raft mendfs_replication mendfs_simworld)
set_source_files_properties(formats/limits_test.cpp formats/stored_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "MENDFS_FORMATS=\"${CMAKE_CURRENT_SOURCE_DIR}/formats\"")
mendfs_test(unit_corrupt unit/corrupt mendfs_corrupt mendfs_simworld)
mendfs_test(unit_mend unit/mend mendfs_mend mendfs_simworld)
mendfs_test(unit_fuse unit/fuseclient mendfs_fuse)
mendfs_test(unit_http unit/gateway/http mendfs_http)
mendfs_test(unit_files unit/gateway/files mendfs_files mendfs_simworld)
mendfs_test(unit_s3 "unit/gateway/s3/wire;unit/gateway/s3/service" mendfs_s3 mendfs_simworld)
mendfs_test(unit_gateway "unit/gateway/site;unit/gateway/compat;unit/gateway/dav;unit/gateway/service"
  mendfs_gateway mendfs_simworld)

# The simulations run in parts, side by side. The last part of each takes all that the others do not name.
mendfs_library(raftfaults sim/raft DEPENDS mendfs_raftgroup)
mendfs_simulation(sim_raft sim/raft mendfs_raftfaults)
mendfs_run(sim_raft sim sim_raft)

mendfs_library(simcluster sim LAYERS models cluster seeds
  DEPENDS mendfs_simworld mendfs_client mendfs_mirror mendfs_metaservice mendfs_dataservice)
mendfs_cluster_tests(sim sim)
# Both parts spread over the seeds 1 to 200, so that half of their clusters are installed ones. The first part runs twice,
# which shows that a seed decides everything. The second part is large enough for the bounds on excuses to matter.
mendfs_run_long(sim_seeds_from_1 sim env MENDFS_FIRST_SEED=1 MENDFS_SEEDS=10 MENDFS_SEEDS_STEP=20 MENDFS_SEEDS_ONCE=0
  $<TARGET_FILE:sim> [seeds])
mendfs_run_long(sim_seeds_from_2 sim env MENDFS_FIRST_SEED=2 MENDFS_SEEDS=40 MENDFS_SEEDS_STEP=5 MENDFS_SEEDS_ONCE=1
  $<TARGET_FILE:sim> [seeds])
set(others "~[seeds]")
foreach(tag census drain goes_on hosts leaders locks lost restore scale visible way_back)
  mendfs_run(sim_${tag} sim sim [${tag}])
  string(APPEND others "~[${tag}]")
endforeach()
mendfs_run_long(sim_others sim $<TARGET_FILE:sim> ${others})

# A gateway before such a cluster, and connections with any bytes.
mendfs_library(simgateway sim/gateway DEPENDS mendfs_simcluster mendfs_gateway)
mendfs_simulation(sim_gateway sim/gateway mendfs_simgateway)
mendfs_run(sim_gateway sim sim_gateway)

# Mirrors, streams and rollbacks between two folders of such a cluster.
mendfs_cluster_tests(sim_mirror sim/mirror)
mendfs_run(sim_mirror sim sim_mirror)

# Fuzz targets need clang and libraries built for it: tests/fuzz/run makes that build beside this one.
if(MENDFS_FUZZ)
  add_subdirectory(fuzz)
else()
  mendfs_run_long(fuzz fuzz ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/run --runs 30000)
endif()

# The programs of the next release, in bin/next, for the test of upgrades. They are only linked again.
add_custom_target(next_programs)
foreach(program metaserver dataserver fuseclient gateway mend)
  add_executable(next_${program} next/next_release.cpp)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  target_link_libraries(next_${program} PRIVATE $<TARGET_OBJECTS:${program}> ${libraries})
  set_target_properties(next_${program} PROPERTIES
    OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/next)
  add_dependencies(next_${program} ${program})
  add_dependencies(next_programs next_${program})
endforeach()

# mendfs_scenarios(folder): each *_test.py below it, with real processes and real mounts, is a test of its own.
function(mendfs_scenarios folder)
  file(GLOB_RECURSE scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.py)
  foreach(scenario ${scenarios})
    get_filename_component(name ${scenario} NAME_WE)
    string(REGEX REPLACE "_test$" "" name ${name})
    add_test(NAME ${folder}_${name} COMMAND ${Python3_EXECUTABLE} ${scenario})
    # Each scenario of it has a limit of its own, which ends it more tidily. Some run a copy of a program from another
    # folder, which would not find the private C++ library by itself.
    set_tests_properties(${folder}_${name} PROPERTIES TIMEOUT 3000 LABELS ${folder} SKIP_RETURN_CODE 77
      ENVIRONMENT "MENDFS_BIN=$<TARGET_FILE_DIR:metaserver>;PYTHONDONTWRITEBYTECODE=1"
      ENVIRONMENT_MODIFICATION "LD_LIBRARY_PATH=path_list_prepend:${private_libraries}")
  endforeach()
endfunction()
if(TARGET metaserver AND TARGET dataserver AND TARGET fuseclient AND TARGET corrupt AND TARGET mend)
  mendfs_scenarios(integration)
  mendfs_scenarios(hosts)
endif()

mendfs_run(lint lint ${PROJECT_SOURCE_DIR}/scripts/lint)
mendfs_run_long(lint_tidy lint ${PROJECT_SOURCE_DIR}/scripts/lint tidy)
foreach(script deps lint lint_coroutines lint_links lint_words mutants sim test_summary)
  mendfs_run(scripts_${script} lint ${CMAKE_CURRENT_SOURCE_DIR}/unit/scripts/${script}_test.py)
endforeach()

# The other tests mostly wait, for leases and the like, so more of them run at a time than there are cores.
get_property(all_tests DIRECTORY PROPERTY TESTS)
foreach(test ${all_tests})
  get_test_property(${test} RESOURCE_GROUPS resources)
  if(NOT resources)
    set_tests_properties(${test} PROPERTIES RESOURCE_GROUPS short:1)
  endif()
endforeach()

# scripts/test --quick runs these. Together they must take no more than about two minutes on two cores, which leaves the
# rest of five minutes for the build after a small change.
set(quick_tests ${all_tests})
set(short_simulations "census|drain|gateway|leaders|locks|lost|restore|visible")
list(FILTER quick_tests INCLUDE REGEX "^(unit_.*|lint|sim_(${short_simulations})|integration_(bytes|names|rename))$")
set_property(TEST ${quick_tests} APPEND PROPERTY LABELS quick)
