# The file with the place for the bug is compiled again, and takes the place of the library's.
warren_test(bit_flips_test DEPS warren_replica warren_storage_memory)
target_sources(bit_flips_test PRIVATE ${CMAKE_SOURCE_DIR}/cluster/raft/mutant.cpp
               ${CMAKE_SOURCE_DIR}/cluster/replica/copy_repair_exchange.cpp)
target_compile_definitions(bit_flips_test PRIVATE WARREN_RAFT_MUTANTS)
