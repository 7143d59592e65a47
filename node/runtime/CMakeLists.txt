warren_room(warren_runtime DEPS warren_app warren_lifecycle absl::symbolize ${CMAKE_DL_LIBS} FOLDERS check crash timeline)
