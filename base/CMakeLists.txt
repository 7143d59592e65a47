# A library of its own, so that the definitions that come with Boost.URL reach no other file.
add_library(warren_uri STATIC uri.cpp)
target_link_libraries(warren_uri PRIVATE warren_flags Boost::url)

# A library of its own, since the upgrade tests link another release.cpp in its place.
add_library(warren_release STATIC release.cpp)
target_link_libraries(warren_release PRIVATE warren_flags)

warren_room(warren_base DEPS fmt::fmt Boost::headers Boost::json absl::strings ZLIB::ZLIB ${DEFLATE}
            warren_uri warren_release EXCEPT uri.cpp release.cpp FOLDERS memory plumbing turn)

add_subdirectory(net)
