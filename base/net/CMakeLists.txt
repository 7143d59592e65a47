# The tools link only the files without Asio, so the two kinds are compiled apart.
set(on_loop certificate_watcher.cpp crowd_socket.cpp dialler.cpp listener.cpp)
warren_room(warren_sockets DEPS warren_base OpenSSL::SSL Threads::Threads TOGETHER EXCEPT ${on_loop})
list(TRANSFORM on_loop PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
together(on_loop_units on_loop SOURCES ${on_loop})
target_sources(warren_sockets PRIVATE ${on_loop_units})

add_subdirectory(threads)
