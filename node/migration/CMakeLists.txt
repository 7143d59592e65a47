foreach(room core queues definitions steps service)
  add_subdirectory(${room})
endforeach()
