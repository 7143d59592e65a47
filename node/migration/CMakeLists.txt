foreach(room core mqtt queues relay definitions steps service)
  add_subdirectory(${room})
endforeach()
