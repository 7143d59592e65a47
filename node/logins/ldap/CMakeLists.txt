warren_room(warren_logins_ldap DEPS warren_sockets warren_access warren_config PkgConfig::LDAP Threads::Threads)
