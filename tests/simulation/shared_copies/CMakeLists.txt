warren_test(shared_copies_test DEPS warren_queue_logs warren_storage_disc)
target_sources(shared_copies_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/simulation/lossy_files.cpp)
