warren_test_library(warren_crowd SOURCES *.cpp DEPS warren_stack warren_storage_memory $<TARGET_NAME_IF_EXISTS:PkgConfig::JEMALLOC>)
add_executable(warren-simulate-crowd crowd_main.cpp)
target_link_libraries(warren-simulate-crowd PRIVATE warren_crowd)
warren_test(crowd_test DEPS warren_crowd)
