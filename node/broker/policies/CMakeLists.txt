warren_room(warren_policies DEPS warren_metadata warren_access warren_message warren_stream Boost::json)
