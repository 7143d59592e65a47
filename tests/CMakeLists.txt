find_package(GTest CONFIG REQUIRED)

add_library(warren_test_main STATIC support/test_main.cpp)
target_compile_options(warren_test_main PRIVATE ${WARREN_TEST_OPTIONS})
target_include_directories(warren_test_main PRIVATE ${CMAKE_BINARY_DIR}/generated)
target_link_libraries(warren_test_main PUBLIC warren_flags GTest::gtest)

# One folder per room; each has its own CMakeLists.txt with warren_test(...).
file(GLOB_RECURSE test_rooms CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(room_file ${test_rooms})
  get_filename_component(room ${room_file} DIRECTORY)
  add_subdirectory(${room})
endforeach()
write_test_folders()
