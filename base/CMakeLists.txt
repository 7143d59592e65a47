# release.cpp stays an object of its own, since the upgrade tests link another one in its place.
warren_room(warren_base DEPS fmt::fmt Boost::headers Boost::json TOGETHER ALONE release.cpp)
