warren_test(raft_test DEPS warren_raft
            DEFINITIONS WARREN_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")
