warren_test(combined_simulation_test SOURCES *.cpp checker/*.cpp clients/*.cpp tools/*.cpp DEPS warren_whole_nodes warren_backup warren_control
            DEFINITIONS WARREN_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
