warren_test(control_test DEPS warren_control DEFINITIONS WARREN_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
