cmake_minimum_required(VERSION 4.4)
project(mendfs VERSION 2.0.0 LANGUAGES CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "mendfs needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is GCC ${CMAKE_CXX_COMPILER_VERSION}. "
    "Name a newer compiler in CXX, and delete ${CMAKE_BINARY_DIR}. See docs/operating/install.md#get-the-build-tools.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the scan would preprocess every file once more
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(MENDFS_OPTIMISE -O2 CACHE STRING "The optimisation level of the release preset and of the fuzz targets")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "${MENDFS_OPTIMISE} -g1")
# Without line tables, the programs have the same code and compile sooner. The fuzzers need them for their reports.
if(DEFINED ENV{MENDFS_NO_LINE_TABLES} AND NOT MENDFS_FUZZ)
  add_compile_options(-g0)
endif()

# The compiler's run-time libraries are newer than Debian's, so the programs use private copies, in the build folder as
# well as when they are installed. They then run on machines that do not have the compiler.
set(private_libraries ${CMAKE_BINARY_DIR}/lib/mendfs)
separate_arguments(compiler_options UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
foreach(name libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${compiler_options} -print-file-name=${name}
    OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  configure_file(${library} ${private_libraries}/${name} COPYONLY)
  install(FILES ${private_libraries}/${name} DESTINATION lib/mendfs)
endforeach()
# The loader resolves $ORIGIN through /proc, which a chroot may lack when the package is installed there.
set(CMAKE_INSTALL_RPATH $ORIGIN/../lib/mendfs /usr/lib/mendfs)
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)

set(MENDFS_SANITIZE "" CACHE STRING "Sanitizers for every target, as for -fsanitize=")
option(MENDFS_TESTS "Build the tests, if Catch2 and Python are installed" ON)
option(MENDFS_UNITY "Compile the files of a library together, unless there is a ccache" OFF)
set(MENDFS_BATCH_SIZE 28 CACHE STRING "How many files are compiled together at most")
option(MENDFS_PRECOMPILE "Read the standard headers once, if files are compiled together" ON)
option(MENDFS_FUZZ "Build the fuzz targets (clang; see tests/fuzz/run)" OFF)

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
# CI shows that this one compiler has no warnings. Those of another must not stop a user's build.
if(NOT "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} ${CMAKE_SYSTEM_PROCESSOR}" STREQUAL "GNU 16.2.0 x86_64")
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/scripts/compile.sh)
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(EXPAT REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(Boost CONFIG REQUIRED)
pkg_check_modules(fuse3 REQUIRED IMPORTED_TARGET fuse3)
pkg_check_modules(rocksdb REQUIRED IMPORTED_TARGET rocksdb)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
find_library(HIREDIS_LIBRARY hiredis REQUIRED)  # its .pc file defines a macro that precompiled headers do not have
pkg_check_modules(uring REQUIRED IMPORTED_TARGET liburing)
find_library(IPSEC_MB_LIBRARY IPSec_MB)  # Debian has it for amd64 only; without it OpenSSL hashes all
find_library(ISAL_LIBRARY isal REQUIRED)
find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
find_library(CRYPT_LIBRARY crypt REQUIRED)
find_library(XMLRPC_LIBRARY xmlrpc REQUIRED)
find_library(XMLRPC_UTIL_LIBRARY xmlrpc_util REQUIRED)

add_library(mendfs_flags INTERFACE)
target_compile_options(mendfs_flags INTERFACE -Wall -Wextra -Wconversion -Wshadow -Wno-sign-conversion -Werror)
# Debian's package of debug symbols finds a program by this number, which not every build of GCC adds by itself.
target_link_options(mendfs_flags INTERFACE LINKER:--build-id)
# Messages name source files as the repository does.
target_compile_options(mendfs_flags INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# With optimization, g++ raises these falsely in std::variant, std::optional and std::vector.
target_compile_options(mendfs_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-array-bounds>)
if(MENDFS_SANITIZE)
  target_compile_options(mendfs_flags INTERFACE -fsanitize=${MENDFS_SANITIZE} -fno-omit-frame-pointer
    -fno-sanitize-recover=undefined)
  # Boost.Asio has fences, which g++'s TSan cannot follow; what is ours uses none.
  target_compile_options(mendfs_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
  target_link_options(mendfs_flags INTERFACE -fsanitize=${MENDFS_SANITIZE})
endif()

# What a library's files have in common is most of the work: compiled together, they take less than half the time. But
# then a change of one costs them all, and none is seen to miss an #include. So ccache, which remembers each file, goes
# first, and the other presets compile file by file.
if(MENDFS_UNITY AND NOT CCACHE)
  set(compile_together ON)
  # Each file's own types stand in what g++ takes for a header then.
  target_compile_options(mendfs_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  # scripts/mutants changes these files one after the other.
  foreach(file $ENV{MENDFS_COMPILE_ALONE})
    set_source_files_properties(${file} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endforeach()
endif()

# mendfs_use_headers(target): it takes the standard headers precompiled, from mendfs_base.
function(mendfs_use_headers target)
  if(NOT compile_together OR NOT MENDFS_PRECOMPILE)
    return()
  elseif(target STREQUAL mendfs_base)
    target_precompile_headers(${target} PRIVATE <algorithm> <array> <charconv> <chrono> <coroutine> <deque> <functional>
      <list> <map> <memory> <optional> <set> <span> <string> <unordered_map> <unordered_set> <variant> <vector>
      <fmt/format.h>)
  else()
    target_precompile_headers(${target} REUSE_FROM mendfs_base)
  endif()
endfunction()

# mendfs_library(name folder [LAYERS ...] DEPENDS ...): a folder, without main.cpp and tests, as the library
# mendfs_<name>. LAYERS are folders in it, lowest first: each may include those before it.
# These lines are the one list of who may include whom; scripts/lint compares the #include graph with it.
function(mendfs_library name folder)
  cmake_parse_arguments(ARG "" "" "LAYERS;DEPENDS" ${ARGN})
  set(sources)
  foreach(layer ${ARG_LAYERS} .)
    file(GLOB found CONFIGURE_DEPENDS ${folder}/${layer}/*.cpp)
    list(APPEND sources ${found})
  endforeach()
  list(TRANSFORM sources REPLACE "/\\./" "/")
  list(FILTER sources EXCLUDE REGEX "(/main|/options|_test)\\.cpp$")
  if(NOT sources)
    add_library(mendfs_${name} INTERFACE)
    target_include_directories(mendfs_${name} INTERFACE ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR})
    target_link_libraries(mendfs_${name} INTERFACE mendfs_flags ${ARG_DEPENDS})
    return()
  endif()
  add_library(mendfs_${name} STATIC ${sources})
  target_include_directories(mendfs_${name} PUBLIC ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR})
  target_link_libraries(mendfs_${name} PUBLIC mendfs_flags ${ARG_DEPENDS})
  # Batches of one size, so that none is left with a few files and all the headers.
  list(LENGTH sources count)
  math(EXPR batches "(${count} + ${MENDFS_BATCH_SIZE} - 1) / ${MENDFS_BATCH_SIZE}")
  math(EXPR size "(${count} + ${batches} - 1) / ${batches}")
  set_target_properties(mendfs_${name} PROPERTIES UNITY_BUILD "${compile_together}" UNITY_BUILD_BATCH_SIZE ${size})
  mendfs_use_headers(mendfs_${name})
endfunction()

function(mendfs_program name folder)
  if(NOT EXISTS ${PROJECT_SOURCE_DIR}/${folder}/main.cpp)
    return()
  endif()
  set(sources ${folder}/main.cpp)
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/options.cpp)
    list(APPEND sources ${folder}/options.cpp)
  endif()
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN})
  set_target_properties(${name} PROPERTIES UNITY_BUILD "${compile_together}")
  mendfs_use_headers(${name})
  # tcmalloc and mimalloc are as fast. Link-time optimisation gives 0 to 5 % and takes four times as long to build.
  if(NOT MENDFS_SANITIZE)  # which have their own malloc
    target_link_libraries(${name} PRIVATE ${JEMALLOC_LIBRARY})
  endif()
  add_dependencies(programs ${name})
endfunction()
add_custom_target(programs)

mendfs_library(base lib/base DEPENDS fmt::fmt)
set_source_files_properties(lib/base/release.cpp PROPERTIES
  COMPILE_DEFINITIONS MENDFS_VERSION="${PROJECT_VERSION}" SKIP_PRECOMPILE_HEADERS ON)
mendfs_library(block lib/block DEPENDS mendfs_base OpenSSL::Crypto PkgConfig::xxhash)
if(IPSEC_MB_LIBRARY)
  target_compile_definitions(mendfs_block PRIVATE MENDFS_HAS_IPSEC_MB)
  target_link_libraries(mendfs_block PUBLIC ${IPSEC_MB_LIBRARY})
endif()
mendfs_library(env lib/env DEPENDS mendfs_block)
mendfs_library(posix lib/env/posix LAYERS system disk sockets network
  DEPENDS mendfs_env mendfs_block spdlog::spdlog Boost::headers OpenSSL::SSL PkgConfig::uring Threads::Threads)
mendfs_library(kv lib/kv DEPENDS mendfs_posix PkgConfig::rocksdb)
mendfs_library(redis lib/redis DEPENDS mendfs_env ${HIREDIS_LIBRARY})
mendfs_library(rpc lib/rpc DEPENDS mendfs_env ${XMLRPC_LIBRARY} ${XMLRPC_UTIL_LIBRARY} nlohmann_json::nlohmann_json)
mendfs_library(answers lib/answers DEPENDS mendfs_rpc)
mendfs_library(protocol lib/protocol LAYERS common meta block control DEPENDS mendfs_block mendfs_answers)
mendfs_library(client lib/client LAYERS base session cache state read write ops DEPENDS mendfs_protocol)
mendfs_library(mirror lib/mirror LAYERS base send receive DEPENDS mendfs_client)
mendfs_library(cli lib/cli DEPENDS mendfs_env CLI11::CLI11)
mendfs_library(program lib/program DEPENDS mendfs_cli mendfs_kv mendfs_posix)

mendfs_library(namespace metaserver/namespace LAYERS records tables commands DEPENDS mendfs_protocol)
mendfs_library(log metaserver/log DEPENDS mendfs_env mendfs_block)
mendfs_library(raft metaserver/raft DEPENDS mendfs_protocol mendfs_log)
# Of it, only the .cpp files of migrate may include the client: scripts/lint checks that.
mendfs_library(metaservice metaserver
  LAYERS group commit cluster placement recovery rescue sessions undo census migrate snapshots health api service
  DEPENDS mendfs_namespace mendfs_raft mendfs_log mendfs_client)
mendfs_library(store dataserver/store LAYERS format tables DEPENDS mendfs_protocol)
mendfs_library(replication dataserver/replication LAYERS base repair primary DEPENDS mendfs_store)
mendfs_library(rebuild dataserver/rebuild DEPENDS mendfs_replication)
mendfs_library(dataservice dataserver/service DEPENDS mendfs_rebuild)
mendfs_library(dataprocess dataserver/process DEPENDS mendfs_dataservice mendfs_posix mendfs_redis)
mendfs_library(fuse fuseclient LAYERS system requests keeper
  DEPENDS mendfs_client mendfs_cli mendfs_posix PkgConfig::fuse3)
mendfs_library(corrupt corrupt DEPENDS mendfs_protocol mendfs_cli nlohmann_json::nlohmann_json)
mendfs_library(mend mend LAYERS base files cluster setup host sites
  DEPENDS mendfs_protocol mendfs_raft mendfs_store mendfs_mirror mendfs_cli mendfs_posix nlohmann_json::nlohmann_json)
mendfs_library(http gateway/http DEPENDS mendfs_env Boost::headers EXPAT::EXPAT)
mendfs_library(files gateway/files DEPENDS mendfs_client mendfs_http)
mendfs_library(s3 gateway/s3 LAYERS wire store service DEPENDS mendfs_files OpenSSL::Crypto ${ISAL_LIBRARY})
mendfs_library(gateway gateway LAYERS site compat dashboard dav service
  DEPENDS mendfs_files mendfs_s3 nlohmann_json::nlohmann_json OpenSSL::Crypto ${CRYPT_LIBRARY})
include(gateway/web_files.cmake)
target_sources(mendfs_gateway PRIVATE ${web_source})
# Nobody waits for this code: it reads command lines, and prints what servers answer.
foreach(library cli corrupt mend)
  target_compile_options(mendfs_${library} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
  # g++ refuses headers that were precompiled with -O2.
  set_target_properties(mendfs_${library} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
endforeach()

mendfs_program(metaserver metaserver mendfs_metaservice mendfs_program)
mendfs_program(dataserver dataserver mendfs_dataprocess mendfs_program)
mendfs_program(fuseclient fuseclient mendfs_fuse mendfs_posix)
mendfs_program(corrupt corrupt mendfs_corrupt mendfs_posix)
mendfs_program(mend mend mendfs_mend mendfs_posix)
mendfs_program(gateway gateway mendfs_gateway mendfs_cli mendfs_posix)

include(GNUInstallDirs)
install(TARGETS metaserver dataserver fuseclient gateway corrupt mend RUNTIME)
install(PROGRAMS packaging/mount.mendfs TYPE SBIN)
install(PROGRAMS packaging/mount.mendfs TYPE SBIN RENAME mount.fuse.mendfs)  # mount -o remount asks for this one
install(FILES packaging/mount.mendfs.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES packaging/mendfs.bash-completion DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
  RENAME mendfs)

if(MENDFS_TESTS)
  find_package(Catch2 QUIET)
  find_package(Python3 QUIET COMPONENTS Interpreter)
  if(Catch2_FOUND AND Python3_FOUND)
    enable_testing()
    add_subdirectory(tests)
  else()
    message(STATUS "The tests are left out: Catch2 or Python is missing. scripts/deps installs them.")
  endif()
endif()
if(EXISTS ${PROJECT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench)
endif()
