warren_room(warren_logins_oauth DEPS warren_access warren_config warren_outbound Boost::json fmt::fmt)
