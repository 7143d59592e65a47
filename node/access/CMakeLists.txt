warren_room(warren_access DEPS warren_base warren_metadata OpenSSL::Crypto PkgConfig::PCRE2 Boost::json fmt::fmt)
