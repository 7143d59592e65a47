# Helpers for the rooms' CMake files. A room is a folder of sources that other targets link by its name.

add_library(warren_flags INTERFACE)
target_include_directories(warren_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(warren_flags INTERFACE -pthread -Wall -Wextra -Wpedantic -Wno-missing-field-initializers
  $<$<BOOL:${WARREN_WERROR}>:-Werror>)
# clang reports that libstdc++ 12 uses a deprecated function of its own in std::stable_sort.
target_compile_options(warren_flags INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
if(WARREN_SANITIZE)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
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
if(WARREN_COVERAGE)
  target_link_options(warren_flags INTERFACE -fprofile-instr-generate)
endif()
if(WARREN_FUZZ)
  target_compile_options(warren_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined
    -fno-sanitize-recover=undefined -O1 -Wno-error)  # another compiler has other warnings
  target_link_options(warren_flags INTERFACE -fsanitize=address,undefined)
endif()

include(compiler_launcher)
include(units)

# warren_room(<name> [DEPS target...] [FOLDERS folder...] [EXCEPT file...] [SOURCES file...] [SEPARATE]): every .cpp of the
# current folder and of these folders below it, found anew at each configure. SOURCES names the files instead.
# With large units, a room that is not SEPARATE is compiled as a part of a library that warren_merge() defines.
function(warren_room name)
  cmake_parse_arguments(ARG "SEPARATE" "" "DEPS;EXCEPT;FOLDERS;SOURCES" ${ARGN})
  set(sources ${ARG_SOURCES})
  if(NOT sources)
    list(TRANSFORM ARG_FOLDERS APPEND /*.cpp)
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp ${ARG_FOLDERS})
    list(REMOVE_ITEM sources "" ${ARG_EXCEPT})
  endif()
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set_property(GLOBAL APPEND PROPERTY WARREN_LIBRARY_SOURCES ${sources})
  if(WARREN_LARGE_UNITS AND NOT ARG_SEPARATE)
    add_library(${name} INTERFACE)
    set_target_properties(${name} PROPERTIES WARREN_UNMERGED "${sources}" WARREN_DEPS "${ARG_DEPS}")
  else()
    add_library(${name} STATIC)
    target_link_libraries(${name} PUBLIC warren_flags ${ARG_DEPS})
    warren_sources(${name} product ${sources})
  endif()
endfunction()

# warren_merge(<library> room...): with large units, one library of these rooms and of all that they depend on, except for
# those in an earlier library. The name of each room then stands for the library.
function(warren_merge library)
  if(NOT WARREN_LARGE_UNITS)
    return()
  endif()
  add_library(${library} STATIC)
  # A program keeps only the functions that it uses.
  target_compile_options(${library} PRIVATE -ffunction-sections -fdata-sections)
  set(waiting ${ARGN})
  set(seen)
  set(others warren_flags)
  while(waiting)
    list(POP_FRONT waiting room)
    set(sources)
    if(room IN_LIST seen)
      continue()
    elseif(TARGET ${room})
      get_target_property(sources ${room} WARREN_UNMERGED)
    endif()
    list(APPEND seen ${room})
    if(sources)
      warren_sources(${library} product ${sources})
      set_property(TARGET ${room} PROPERTY WARREN_UNMERGED)
      target_link_libraries(${room} INTERFACE ${library})
      get_target_property(dependencies ${room} WARREN_DEPS)
      list(APPEND waiting ${dependencies})
    else()
      list(APPEND others ${room})
    endif()
  endwhile()
  target_link_libraries(${library} PUBLIC ${others})
endfunction()
