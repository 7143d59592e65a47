# Compiles the sources of a target in units that include many of them. Most of the time of a compilation goes into
# headers and their templates, so a first build is fastest with few units. deploy/lib/units/README.md explains the design.

option(WARREN_LARGE_UNITS "Compile few large units and few test programs; OFF shortens the rebuild after an edit" ON)
option(WARREN_QUICK_BUILD "Optimise only the sources in optimised_sources.txt, as deploy/up and tests/run do" OFF)
option(WARREN_OPTIMISE_NODE "Optimise the sources of node/ in a quick build; OFF shortens the rebuild after an edit" ON)
set(WARREN_PLAN_FOR "" CACHE STRING "Plan the units for another machine, such as --cores=16;--mib=32000")
if(WARREN_FUZZ)  # A fuzzer links only the rooms that it tests.
  set(WARREN_LARGE_UNITS OFF)
endif()

find_program(WARREN_PYTHON python3 HINTS /usr/bin REQUIRED)
set(WARREN_UNIT_FOLDER ${CMAKE_BINARY_DIR}/units)

# warren_sources(<target> <product|tests> source...): plan_units() will compile these sources into the target.
function(warren_sources target role)
  set_property(GLOBAL APPEND PROPERTY WARREN_PLANNED_TARGETS ${target})
  set_property(TARGET ${target} PROPERTY WARREN_ROLE ${role})
  foreach(source ${ARGN})
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_property(TARGET ${target} APPEND PROPERTY WARREN_SOURCES ${source})
  endforeach()
endfunction()

# optimised_part(<variable> <target>): the library for the optimised units of a library in a quick build.
# Many units contain a copy of the same template, and mold keeps the first one on its command line. This library is
# therefore also a link option, which precedes all objects. The path of messages would otherwise call slow copies.
function(optimised_part variable target)
  set(part ${target}_optimised)
  set(${variable} ${part} PARENT_SCOPE)
  if(NOT TARGET ${part})
    add_library(${part} STATIC)
    target_compile_options(${part} PRIVATE $<TARGET_PROPERTY:${target},COMPILE_OPTIONS>)
    target_link_libraries(${part} PRIVATE ${target})
    target_link_libraries(${target} PRIVATE ${part})
    target_link_options(${target} INTERFACE $<TARGET_FILE:${part}>)
  endif()
endfunction()

# coverage_options(<variable> <file>): the options that make a unit count its lines. A unit without a counted source gets
# none, so the compiler cache serves it from the ordinary build.
function(coverage_options variable file)
  set(list ${CMAKE_SOURCE_DIR}/tests/simulation/combined/reach_sources.txt)
  file(STRINGS ${list} folders REGEX "^source:")
  list(TRANSFORM folders REPLACE "^source:\\*(.*)\\*=allow$" "\\1")
  list(JOIN folders "|" folders)
  file(STRINGS ${WARREN_UNIT_FOLDER}/${file} counted LIMIT_COUNT 1 REGEX "^#include \"(${folders})")
  set(${variable} "" PARENT_SCOPE)
  if(counted)
    # The cache may serve another clone, so the objects must not name the build folder.
    set(${variable} -g0 -fprofile-instr-generate -fcoverage-mapping -fcoverage-compilation-dir=. -fprofile-list=${list}
        PARENT_SCOPE)
  endif()
endfunction()

# add_unit(<target> <kind> <file>): called by the plan for each unit.
function(add_unit target kind file)
  get_target_property(type ${target} TYPE)
  get_target_property(folder ${target} SOURCE_DIR)
  cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
  # Anonymous namespaces are still private to the program, though not to their file.
  set(options $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  if(kind STREQUAL tests)
    list(APPEND options ${WARREN_TEST_OPTIONS})
  elseif(NOT WARREN_QUICK_BUILD)
    # All other units have the options of the build type.
  elseif(kind STREQUAL unoptimised)
    list(APPEND options -O0)
  elseif(folder MATCHES "^(node|tests)" AND (WARREN_SANITIZE OR NOT WARREN_OPTIMISE_NODE))
    list(APPEND options -O0)  # Optimising instrumented code takes several times as long.
  elseif(type STREQUAL STATIC_LIBRARY)
    optimised_part(target ${target})
  endif()
  if(WARREN_COVERAGE)
    coverage_options(counters ${file})
    list(APPEND options ${counters})
  endif()
  target_sources(${target} PRIVATE ${WARREN_UNIT_FOLDER}/${file})
  set_source_files_properties(${WARREN_UNIT_FOLDER}/${file} TARGET_DIRECTORY ${target} PROPERTIES COMPILE_OPTIONS "${options}")
endfunction()

# plan_units(): called once, after all targets have been defined.
function(plan_units)
  get_property(targets GLOBAL PROPERTY WARREN_PLANNED_TARGETS)
  list(REMOVE_DUPLICATES targets)
  set(request "")
  foreach(target ${targets})
    get_target_property(role ${target} WARREN_ROLE)
    get_target_property(sources ${target} WARREN_SOURCES)
    string(APPEND request "${target};${role};${sources}\n")
    # CMake wants a source in each library, and all units of this one may go into its optimised part.
    target_sources(${target} PRIVATE ${WARREN_UNIT_FOLDER}/request)
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX)
  endforeach()
  file(WRITE ${WARREN_UNIT_FOLDER}/request "${request}")
  set(flags ${WARREN_PLAN_FOR})
  if(NOT WARREN_LARGE_UNITS)
    list(APPEND flags --small)
  endif()
  if(NOT WARREN_QUICK_BUILD)
    list(APPEND flags --optimise-all)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU OR WARREN_SANITIZE OR WARREN_SANITIZE_THREADS OR WARREN_FUZZ)
    list(APPEND flags --costly)
  endif()
  execute_process(COMMAND ${WARREN_PYTHON} ${CMAKE_SOURCE_DIR}/deploy/lib/units/write_units ${CMAKE_SOURCE_DIR} ${WARREN_UNIT_FOLDER} ${flags}
                  COMMAND_ERROR_IS_FATAL ANY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS deploy/cmake/optimised_sources.txt)
  include(${WARREN_UNIT_FOLDER}/units.cmake)
endfunction()
