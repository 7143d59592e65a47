# The tool that /cli/rabbitmqadmin serves, as a text of C++.
set(tool_source ${PROJECT_SOURCE_DIR}/deploy/install/rabbitmqadmin)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${tool_source})
file(READ ${tool_source} tool)
string(REPLACE "SERVED = False" "SERVED = True" tool "${tool}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/node/http/server/rabbitmqadmin.inc @ONLY
     CONTENT "inline constexpr char kRabbitmqadmin[] = R\"~~(@tool@)~~\";\n")

warren_room(warren_http DEPS warren_control warren_outbound warren_page ZLIB::ZLIB
            FOLDERS handlers lists metrics protocol server sso)
