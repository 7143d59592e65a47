# The programs of the GoogleTest tests.

# Compiling tests takes longer than running them. A failed test prints its own line, so a release build omits line tables.
set(WARREN_TEST_OPTIONS -O0)
if(CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT WARREN_SANITIZE AND NOT WARREN_FUZZ)
  list(APPEND WARREN_TEST_OPTIONS -g0)
endif()

# warren_test_library(<name> [DEPS target...] SOURCES pattern...): the matching sources that are neither tests nor programs.
function(warren_test_library name)
  cmake_parse_arguments(ARG "" "" "DEPS;SOURCES" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${ARG_SOURCES})
  list(FILTER sources EXCLUDE REGEX "_(test|main)\\.cpp$")
  set_property(GLOBAL APPEND PROPERTY WARREN_LIBRARY_SOURCES ${sources})
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC warren_flags ${ARG_DEPS})
  warren_sources(${name} product ${sources})
endfunction()

# shared_program(<variable> <folder>): the program that holds the tests of this folder with large units.
# The short run needs only core_tests and combined_tests. Two folders with a test suite of the same name need two programs.
function(shared_program variable folder)
  if(folder MATCHES "^tests/(storage|cluster/raft|cluster/replica|node/queues)(/|$)")
    set(${variable} core_tests PARENT_SCOPE)
  elseif(folder MATCHES "^tests/(cluster|node/ctl)(/|$)")
    set(${variable} cluster_tests PARENT_SCOPE)
  elseif(folder MATCHES "^tests/simulation/combined$")
    set(${variable} combined_tests PARENT_SCOPE)
  elseif(folder MATCHES "^tests/simulation/(gate|queue_gate|bit_flips)$")
    set(${variable} mutant_tests PARENT_SCOPE)
  elseif(folder MATCHES "^tests/simulation(/|$)")
    set(${variable} simulation_tests PARENT_SCOPE)
  else()
    set(${variable} node_tests PARENT_SCOPE)
  endif()
endfunction()

# warren_test(<name> [DEPS target...] [FOLDERS folder...] [SOURCES pattern...] [DEFINITIONS macro...]): the program
# bin/<name> with every *_test.cpp of the current folder and of these folders, and with further sources.
# With large units it is a link to a shared program, which runs the tests that belong to the name by which it is called.
function(warren_test name)
  cmake_parse_arguments(ARG "" "" "DEPS;FOLDERS;SOURCES;DEFINITIONS" ${ARGN})
  list(TRANSFORM ARG_FOLDERS APPEND /*_test.cpp)
  file(GLOB sources CONFIGURE_DEPENDS *_test.cpp ${ARG_FOLDERS} ${ARG_SOURCES})
  list(REMOVE_DUPLICATES sources)
  set(folders)
  foreach(source ${sources})
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    cmake_path(GET path PARENT_PATH folder)
    list(APPEND folders ${folder})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  set(program ${name})
  if(WARREN_LARGE_UNITS)
    file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    shared_program(program ${folder})
    add_custom_target(${name})
    add_dependencies(${name} ${program})
    file(MAKE_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    file(CREATE_LINK ${program} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name} SYMBOLIC)
  endif()
  if(NOT TARGET ${program})
    add_executable(${program})
    target_link_libraries(${program} PRIVATE warren_test_main GTest::gmock)
    # EXPECT_... below a plain if reads well; the macro is what the warning is about.
    target_compile_options(${program} PRIVATE -Wno-dangling-else)
  endif()
  warren_sources(${program} tests ${sources})
  target_link_libraries(${program} PRIVATE ${ARG_DEPS})
  target_compile_definitions(${program} PRIVATE ${ARG_DEFINITIONS})
  add_test(NAME ${name} COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name})
  set_tests_properties(${name} PROPERTIES LABELS "${folders}")  # tests/run --changed finds the program by these.
  list(TRANSFORM folders REPLACE ".+" "{\"${name}\", \"\\0\"},\n")
  list(JOIN folders "" rows)
  set_property(GLOBAL APPEND_STRING PROPERTY WARREN_TEST_FOLDERS "${rows}")
endfunction()

# write_test_folders(): the table of test_main.cpp. Called after all tests have been defined.
function(write_test_folders)
  get_property(rows GLOBAL PROPERTY WARREN_TEST_FOLDERS)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/tests/support/test_folders.inc CONTENT "${rows}" @ONLY)
endfunction()
