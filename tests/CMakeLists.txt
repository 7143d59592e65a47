find_package(GTest CONFIG REQUIRED)

# One folder per room; each has its own CMakeLists.txt with warren_test(...).
file(GLOB_RECURSE test_rooms CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(room_file ${test_rooms})
  get_filename_component(room ${room_file} DIRECTORY)
  add_subdirectory(${room})
endforeach()
