# A library of its own, so that the definitions that come with Boost.URL reach no other file.
add_library(warren_uri STATIC uri.cpp)
target_link_libraries(warren_uri PRIVATE warren_flags Boost::url)

# release.cpp stays an object of its own, since the upgrade tests link another one in its place.
warren_room(warren_base DEPS fmt::fmt Boost::headers Boost::json warren_uri EXCEPT uri.cpp FOLDERS memory turn
            TOGETHER ALONE release.cpp)

add_subdirectory(net)
