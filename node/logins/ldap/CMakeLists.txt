warren_room(warren_logins_ldap DEPS warren_base warren_access warren_config PkgConfig::LDAP OpenSSL::SSL Threads::Threads TOGETHER)
