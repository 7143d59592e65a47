warren_room(warren_ctl DEPS warren_access warren_backup warren_base warren_config warren_membership warren_calls Boost::headers Boost::json OpenSSL::Crypto ZLIB::ZLIB
            FOLDERS backup balancing commands definitions invocation jobs migrate output plans report runners SEPARATE)
if(NOT WARREN_QUICK_BUILD AND CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo)
  target_compile_options(warren_ctl PRIVATE -Os)
endif()
