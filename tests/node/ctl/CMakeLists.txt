warren_test(ctl_test DEPS warren_ctl ZLIB::ZLIB warren_transport FOLDERS invocation jobs output plans runners)
