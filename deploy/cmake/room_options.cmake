# How far each room is optimised, and which precompiled headers it uses. Included after all rooms have been defined.

option(WARREN_QUICK_BUILD "Optimise only the code that messages pass through, as deploy/up and tests/run do" OFF)
option(WARREN_OPTIMISE_NODE "Optimise the rooms of node/ in a quick build; OFF shortens the rebuild after an edit" ON)

# Messages do not pass through these rooms, so a quick build does not optimise them.
set(administrative_rooms
    "^warren_(config|control|ctl|definitions|http|logins_.*|migration.*|offline|outbound|runtime|standby)$")
# These rooms make up most of the tools, and a release build optimises them for size.
set(small_rooms "^warren_(config|ctl|membership|offline)$")
set(rooms_above_broker
    "^warren_(amqp091|amqp10.*|app|bridges|broker|clients|mqtt.*|net|stack|stats|stomp|stream_protocol|websocket)$")
set(rooms_above_node "^warren_(control|http|migration|runtime|standby)$")

# Optimising instrumented code takes several times as long, so a quick build with sanitizers optimises only these rooms.
set(innermost_rooms "^warren_(base|message|raft|replica|storage.*)$")

get_property(all_rooms GLOBAL PROPERTY WARREN_ROOMS)
set(optimised_rooms)
foreach(room ${all_rooms} warren_calls)
  get_target_property(folder ${room} SOURCE_DIR)
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${folder})
  if(WARREN_QUICK_BUILD AND WARREN_SANITIZE)
    if(room MATCHES "${innermost_rooms}")
      target_compile_options(${room} PRIVATE -O1)
      list(APPEND optimised_rooms ${room})
    endif()
  elseif(WARREN_QUICK_BUILD AND room MATCHES "${administrative_rooms}")
    target_compile_options(${room} PRIVATE -O0)
  elseif(WARREN_QUICK_BUILD AND NOT WARREN_OPTIMISE_NODE AND folder MATCHES "^node/")
    target_compile_options(${room} PRIVATE -O0)
  else()
    list(APPEND optimised_rooms ${room})
  endif()
  if(NOT WARREN_QUICK_BUILD AND CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo AND room MATCHES "${small_rooms}")
    target_compile_options(${room} PRIVATE -Os)
  endif()
  if(room MATCHES "${rooms_above_node}")
    warren_use_headers(node ${room})
  elseif(room MATCHES "${rooms_above_broker}")
    warren_use_headers(broker ${room})
  else()
    warren_use_headers(base ${room})
  endif()
endforeach()

# Many units contain a copy of the same template or inline function, and the linker keeps the first that it meets.
# The optimised rooms come first, so that the path of messages does not call a copy that was compiled with -O0.
if(WARREN_QUICK_BUILD)
  get_target_property(libraries warren LINK_LIBRARIES)
  set_target_properties(warren PROPERTIES LINK_LIBRARIES "${optimised_rooms};${libraries}")
endif()

# Optimised units inline most members of std::string, and so have no copy. RocksDB and the other shared libraries
# would call the program's unoptimised one instead of that of libstdc++.
if(WARREN_QUICK_BUILD AND NOT WARREN_SANITIZE)
  set(strings ${CMAKE_BINARY_DIR}/optimised_strings.cpp)
  file(CONFIGURE OUTPUT ${strings} CONTENT "#include <string>\ntemplate class std::basic_string<char>;\n")
  target_sources(warren PRIVATE ${strings})
endif()
