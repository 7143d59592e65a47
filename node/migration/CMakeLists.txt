foreach(room core mqtt queues relay streams definitions steps service)
  add_subdirectory(${room})
endforeach()
