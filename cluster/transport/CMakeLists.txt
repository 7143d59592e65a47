# What the tools use: no gRPC.
set(calls auth/call_seal auth/client_handshake auth/cookie auth/crypto auth/encryption_policy auth/handshake auth/hello
    calls/call_args calls/control_client calls/packed_text calls/reply_reader
    sockets/encryption sockets/grpc_wire sockets/node_certificate
    sockets/node_registry sockets/resolver sockets/socket_stream sockets/tls_files)
list(TRANSFORM calls APPEND .cpp)
large_units(call_units warren_calls SOURCES ${calls})
add_library(warren_calls STATIC ${call_units})
target_link_libraries(warren_calls PUBLIC warren_flags warren_sockets warren_proto Boost::headers Boost::json
                      OpenSSL::SSL OpenSSL::Crypto ZLIB::ZLIB PkgConfig::NGHTTP2)

# A library of its own, because only this file is compiled as C++23.
add_library(warren_append STATIC peers/append_in_place.cpp)
target_link_libraries(warren_append PRIVATE warren_flags)
set_target_properties(warren_append PROPERTIES CXX_STANDARD 23)

warren_room(warren_transport DEPS warren_calls FOLDERS auth calls peers sockets
            TOGETHER ALONE doctor.cpp inter_node_acceptor.cpp APART inter_node_acceptor.cpp EXCEPT ${calls} peers/append_in_place.cpp)
target_link_libraries(warren_transport PRIVATE warren_append warren_proto_grpc warren_io_threads absl::synchronization)
