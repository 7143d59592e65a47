warren_test_library(warren_whole_nodes SOURCES *.cpp DEPS warren_simulation warren_app warren_lifecycle GTest::gmock)
warren_test(node_simulation_test DEPS warren_whole_nodes)
