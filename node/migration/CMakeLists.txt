foreach(room core queues relay definitions steps service)
  add_subdirectory(${room})
endforeach()
