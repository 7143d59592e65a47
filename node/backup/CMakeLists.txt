warren_room(warren_backup DEPS warren_base warren_access warren_message warren_routing Boost::json PkgConfig::ZSTD)
