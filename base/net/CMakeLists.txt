# The tools link only the files without Asio, so the two kinds are separate rooms.
set(on_loop certificate_watcher.cpp crowd_socket.cpp dialler.cpp listener.cpp)
warren_room(warren_plain_sockets DEPS warren_base OpenSSL::SSL Threads::Threads EXCEPT ${on_loop})
warren_room(warren_sockets DEPS warren_plain_sockets SOURCES ${on_loop})

add_subdirectory(threads)
