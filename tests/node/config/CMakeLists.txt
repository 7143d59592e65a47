warren_test(config_test DEPS warren_config Boost::json FOLDERS formats logging options
            DEFINITIONS WARREN_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
