warren_room(warren_wire_websocket DEPS warren_base OpenSSL::Crypto ${WSLAY})
