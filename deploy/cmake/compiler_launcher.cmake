# The programs through which the compiler runs.

find_program(CCACHE ccache)
# clang spends less time on allocations and page faults with jemalloc and huge pages.
find_library(COMPILER_ALLOCATOR libjemalloc.so.2)
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND COMPILER_ALLOCATOR AND NOT CMAKE_CROSSCOMPILING)
  set(CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${COMPILER_ALLOCATOR} MALLOC_CONF=thp:always)
endif()
if(CCACHE)
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
