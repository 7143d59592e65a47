warren_room(warren_definitions DEPS warren_policies warren_routing warren_shovel Boost::json TOGETHER)
