find_package(GTest CONFIG REQUIRED)

# A simulator runs for longer than it compiles, so it is optimised whenever node/ is.
set(WARREN_SIMULATOR_OPTIONS ${WARREN_TEST_OPTIONS})
if(WARREN_OPTIMISE_NODE)
  list(REMOVE_ITEM WARREN_SIMULATOR_OPTIONS -O0)
endif()

# One folder per room; each has its own CMakeLists.txt with warren_test(...).
file(GLOB_RECURSE test_rooms CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(room_file ${test_rooms})
  get_filename_component(room ${room_file} DIRECTORY)
  add_subdirectory(${room})
endforeach()
include(simulators)
