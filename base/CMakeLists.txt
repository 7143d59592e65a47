warren_room(warren_base DEPS fmt::fmt Boost::headers Boost::json TOGETHER)
