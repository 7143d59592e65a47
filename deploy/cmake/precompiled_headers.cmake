# Precompiled headers, and the programs through which the compiler runs. Reading headers and instantiating their
# templates is most of the work of a unit that is not optimised, and a third of the work of the others.

option(WARREN_PCH "Precompile the headers that most units include" ON)

# The sets of headers. The project's own headers are precompiled only with clang, which also keeps their instantiated
# templates. A target that defines WARREN_RAFT_MUTANTS can use `base` and `test` only, because the others read that macro.
set(WARREN_HEADERS_base
    algorithm array charconv chrono deque filesystem functional list map memory optional ranges set span string variant
    vector fmt/format.h boost/json.hpp base/bytes.h base/clock.h base/field_table.h base/result.h)
set(WARREN_HEADERS_broker ${WARREN_HEADERS_base} node/broker/broker.h)
set(WARREN_HEADERS_node ${WARREN_HEADERS_base}
    boost/asio/io_context.hpp boost/asio/ip/tcp.hpp boost/asio/post.hpp boost/asio/signal_set.hpp
    boost/asio/steady_timer.hpp node/runtime/node.h)
set(WARREN_HEADERS_test ${WARREN_HEADERS_base} gmock/gmock.h gtest/gtest.h)
set(WARREN_HEADERS_broker_test ${WARREN_HEADERS_test} node/broker/broker.h)

find_program(CCACHE ccache)
set(WARREN_UNCACHED_LAUNCHER)
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  set(WARREN_UNCACHED_LAUNCHER env CCACHE_PCH_EXTSUM=1)
  # clang spends less time on allocations and page faults with jemalloc and huge pages.
  find_library(COMPILER_ALLOCATOR libjemalloc.so.2)
  if(COMPILER_ALLOCATOR AND NOT CMAKE_CROSSCOMPILING)
    list(APPEND WARREN_UNCACHED_LAUNCHER LD_PRELOAD=${COMPILER_ALLOCATOR} MALLOC_CONF=thp:always)
  endif()
endif()
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${WARREN_UNCACHED_LAUNCHER} ${CCACHE})
endif()

# precompile_headers(<name> <set> [option...]): a target that precompiles a set of headers with these options.
function(precompile_headers name set)
  file(CONFIGURE OUTPUT ${name}.cpp CONTENT "")
  add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.cpp)
  target_compile_options(${name} PRIVATE ${ARGN})
  target_link_libraries(${name} PRIVATE warren_flags fmt::fmt Boost::json)
  if(set MATCHES test)
    target_link_libraries(${name} PRIVATE GTest::gmock)
  elseif(set STREQUAL node)
    target_link_libraries(${name} PRIVATE warren_proto)
  endif()
  set(headers ${WARREN_HEADERS_${set}})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    # clang's result names the files of this clone, so it must not come from the cache. ccache hashes the file .sum in
    # its place, and the text of the headers in any case, so the units that use it are still shared between clones.
    set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "${WARREN_UNCACHED_LAUNCHER}")
    file(CONFIGURE OUTPUT CMakeFiles/${name}.dir/cmake_pch.hxx.pch.sum CONTENT "${name}\n")
  else()
    list(FILTER headers EXCLUDE REGEX "^(base|node)/")
  endif()
  list(TRANSFORM headers REPLACE ".+" "<\\0>")
  target_precompile_headers(${name} PRIVATE ${headers})
endfunction()

# warren_use_headers(<set> <target>): each unit of the target begins with this set of headers. The set is precompiled
# once for each level of optimisation, because the compiler refuses a header that was compiled for another.
function(warren_use_headers set target)
  if(NOT WARREN_PCH)
    return()
  endif()
  get_target_property(options ${target} COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-[Og].$")
  string(MAKE_C_IDENTIFIER "warren_${set}_headers${options}" name)
  if(NOT TARGET ${name})
    precompile_headers(${name} ${set} ${options})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${name})
endfunction()
