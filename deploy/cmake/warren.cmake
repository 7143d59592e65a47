# Helpers for the rooms' CMake files. A room is a folder of sources that becomes one static library.

add_library(warren_flags INTERFACE)
target_include_directories(warren_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(warren_flags INTERFACE -pthread -Wall -Wextra -Wpedantic -Wno-missing-field-initializers
  $<$<BOOL:${WARREN_WERROR}>:-Werror>)
# clang reports that libstdc++ 12 uses a deprecated function of its own in std::stable_sort.
target_compile_options(warren_flags INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
if(WARREN_SANITIZE)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
  if(WARREN_QUICK_BUILD)  # room_options.cmake names the exceptions.
    set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O0 -g1")
  endif()
  target_compile_options(warren_flags INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=undefined
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)  # g++ 12 finds some in std::regex then
  # With the shared libraries of g++, UndefinedBehaviorSanitizer ignores log_path.
  target_link_options(warren_flags INTERFACE -fsanitize=address,undefined
    "$<$<CXX_COMPILER_ID:GNU>:-static-libasan;-static-libubsan>")
endif()
if(WARREN_SANITIZE_THREADS)
  if(WARREN_SANITIZE OR WARREN_FUZZ)
    message(FATAL_ERROR "WARREN_SANITIZE_THREADS cannot be combined with WARREN_SANITIZE or WARREN_FUZZ")
  endif()
  # -Og is the cheapest level that still inlines small functions. -Wtsan warns of each fence in Asio.
  target_compile_options(warren_flags INTERFACE -fsanitize=thread -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
  target_link_options(warren_flags INTERFACE -fsanitize=thread)
endif()
if(WARREN_FUZZ)
  target_compile_options(warren_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined
    -fno-sanitize-recover=undefined -O1 -Wno-error)  # another compiler has other warnings
  target_link_options(warren_flags INTERFACE -fsanitize=address,undefined)
endif()

option(WARREN_UNITY "Compile several files of a large room at once: four times faster, for all of it" ON)
include(large_units)
include(precompiled_headers)

# together(<variable> <prefix> [ALONE file...] SOURCES source...): instead of the sources, files <prefix>_N.cpp that
# include eight of them each. Two of them must not define the same name, not even in anonymous namespaces. ALONE: the
# names of those that do.
function(together variable prefix)
  cmake_parse_arguments(ARG "" "" "ALONE;SOURCES" ${ARGN})
  if(NOT WARREN_UNITY)
    set(${variable} ${ARG_SOURCES} PARENT_SCOPE)
    return()
  endif()
  set(alone)
  foreach(name ${ARG_ALONE})
    set(found ${ARG_SOURCES})
    list(FILTER found INCLUDE REGEX "/${name}$")
    list(APPEND alone ${found})
  endforeach()
  list(REMOVE_ITEM ARG_SOURCES ${alone})
  set(number 0)
  set(files)
  while(ARG_SOURCES)
    list(SUBLIST ARG_SOURCES 0 8 part)
    list(REMOVE_ITEM ARG_SOURCES ${part})
    set(text "")
    foreach(source ${part})
      file(RELATIVE_PATH name ${CMAKE_SOURCE_DIR} ${source})
      string(APPEND text "#include \"${name}\"\n")
    endforeach()
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${prefix}_${number}.cpp)
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
    list(APPEND files ${file})
    math(EXPR number "${number} + 1")
  endwhile()
  # Anonymous namespaces are still private to the program, though not to their file.
  set_source_files_properties(${files} PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  set(${variable} ${files} ${alone} PARENT_SCOPE)
endfunction()

# warren_room(<name> [DEPS target...] [TOGETHER [ALONE file...]] [EXCEPT file...]): every .cpp of the current folder but
# those, found anew at each configure. TOGETHER: several at once, but for those that are ALONE. FOLDERS: these
# folders below it belong to the room, too. APART takes the place of ALONE in large units (large_units.cmake).
function(warren_room name)
  cmake_parse_arguments(ARG "TOGETHER" "" "DEPS;ALONE;APART;EXCEPT;FOLDERS" ${ARGN})
  list(TRANSFORM ARG_FOLDERS APPEND /*.cpp)
  file(GLOB sources CONFIGURE_DEPENDS *.cpp ${ARG_FOLDERS})
  foreach(except ${ARG_EXCEPT})
    list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${except})
  endforeach()
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  if(ARG_TOGETHER AND WARREN_LARGE_UNITS AND folder MATCHES "${WARREN_LARGE_UNIT_FOLDERS}")
    large_units(sources ${name} APART ${ARG_APART} SOURCES ${sources})
  elseif(ARG_TOGETHER)
    together(sources together ALONE ${ARG_ALONE} SOURCES ${sources})
  endif()
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC warren_flags ${ARG_DEPS})
    set_property(GLOBAL APPEND PROPERTY WARREN_ROOMS ${name})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE warren_flags ${ARG_DEPS})
  endif()
endfunction()

# Compiling tests takes longer than running them. A failed test prints its own line, so a release build omits line tables.
set(WARREN_TEST_OPTIONS -O0)
if(CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT WARREN_SANITIZE AND NOT WARREN_FUZZ)
  list(APPEND WARREN_TEST_OPTIONS -g0)
endif()

# warren_test(<name> [DEPS target...] [TOGETHER [ALONE file...]]): every *_test.cpp of the current folder in one
# GoogleTest program; the rest as above. WITH_BROKER: the tests include the broker's header, so it is precompiled.
function(warren_test name)
  cmake_parse_arguments(ARG "TOGETHER;WITH_BROKER" "" "DEPS;ALONE;APART;FOLDERS" ${ARGN})
  list(TRANSFORM ARG_FOLDERS APPEND /*_test.cpp)
  file(GLOB sources CONFIGURE_DEPENDS *_test.cpp ${ARG_FOLDERS})
  if(NOT sources)
    return()
  endif()
  set(folders)  # tests/run --changed finds the program by these labels.
  foreach(source ${sources})
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    cmake_path(GET path PARENT_PATH folder)
    list(APPEND folders ${folder})
  endforeach()
  if(WARREN_LARGE_UNITS)
    large_units(sources ${name} APART ${ARG_APART} SOURCES ${sources})
  elseif(ARG_TOGETHER)
    together(sources ${name} ALONE ${ARG_ALONE} SOURCES ${sources})
  endif()
  add_executable(${name} ${sources})
  target_compile_options(${name} PRIVATE ${WARREN_TEST_OPTIONS})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS} GTest::gmock GTest::gtest_main)
  if(ARG_WITH_BROKER)
    warren_use_headers(broker_test ${name})
  else()
    warren_use_headers(test ${name})
  endif()
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS "${folders}")
endfunction()
