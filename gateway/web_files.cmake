# Writes the source that has all files of gateway/web/ in it, and what they use: mendfs::gateway::web_files().
file(GLOB web_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/gateway/web/*)
find_path(DYGRAPHS_DIR dygraph.min.js PATHS /usr/share/javascript/dygraphs NO_DEFAULT_PATH REQUIRED)
list(APPEND web_files ${DYGRAPHS_DIR}/dygraph.min.js ${DYGRAPHS_DIR}/dygraph.min.css)
set(number 0)
set(blobs "")
set(declared "")
set(listed "")
foreach(file ${web_files})
  get_filename_component(name ${file} NAME)
  string(APPEND blobs
    "    \"web_${number}_begin: .incbin \\\"${file}\\\"\\n\"\n    \"web_${number}_end: .byte 0\\n\"\n")
  string(APPEND declared "extern const char web_${number}_begin[];\nextern const char web_${number}_end[];\n")
  string(APPEND listed "      {\"${name}\", {web_${number}_begin, web_${number}_end}},\n")
  math(EXPR number "${number} + 1")
endforeach()
set(web_source ${CMAKE_BINARY_DIR}/web_files.cpp)
file(CONFIGURE OUTPUT ${web_source} @ONLY CONTENT
"#include \"gateway/compat/pages.h\"

asm(\".pushsection .rodata\\n\"
@blobs@    \".popsection\\n\");

extern \"C\" {
@declared@}

namespace mendfs::gateway {

std::vector<WebFile> web_files() {
  return {
@listed@  };
}

}  // namespace mendfs::gateway
")
set_source_files_properties(${web_source} PROPERTIES OBJECT_DEPENDS "${web_files}" SKIP_UNITY_BUILD_INCLUSION ON)
