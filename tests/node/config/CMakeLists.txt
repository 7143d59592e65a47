warren_test(config_test DEPS warren_config Boost::json FOLDERS formats logging options)
target_compile_definitions(config_test PRIVATE WARREN_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
