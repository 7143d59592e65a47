# What the tools use: no gRPC.
set(calls auth/call_seal auth/client_handshake auth/cookie auth/crypto auth/encryption_policy auth/handshake auth/hello
    calls/call_args calls/control_client calls/packed_text calls/reply_reader
    sockets/encryption sockets/grpc_wire sockets/node_certificate
    sockets/node_registry sockets/resolver sockets/socket_stream sockets/tls_files)
list(TRANSFORM calls APPEND .cpp)
warren_room(warren_calls DEPS warren_plain_sockets warren_proto Boost::headers Boost::json
            OpenSSL::SSL OpenSSL::Crypto ZLIB::ZLIB PkgConfig::NGHTTP2 SOURCES ${calls})

# A library of its own, because only this file is compiled as C++23.
add_library(warren_append STATIC peers/append_in_place.cpp)
target_link_libraries(warren_append PRIVATE warren_flags)
set_target_properties(warren_append PROPERTIES CXX_STANDARD 23)

warren_room(warren_transport DEPS warren_calls warren_append warren_proto_grpc warren_io_threads absl::synchronization
            FOLDERS auth calls peers sockets EXCEPT ${calls} peers/append_in_place.cpp)
