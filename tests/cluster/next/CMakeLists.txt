# The same program as an earlier release and two later ones: only the object that says what this release is differs
# (base/release.h). For tests/cluster/test_upgrade.py; in build/next/RELEASE/.
add_custom_target(other_releases)
function(warren_release_program name protocol_min protocol_max)
  add_executable(warren_${name} $<TARGET_OBJECTS:warren> release.cpp)
  get_target_property(libraries warren LINK_LIBRARIES)
  target_compile_definitions(warren_${name} PRIVATE
    WARREN_TEST_VERSION="${name}" WARREN_TEST_PROTOCOL_MIN=${protocol_min} WARREN_TEST_PROTOCOL_MAX=${protocol_max})
  target_link_libraries(warren_${name} PRIVATE ${libraries})
  set(folder ${CMAKE_BINARY_DIR}/next/${name})
  set_target_properties(warren_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${folder})
  add_custom_command(TARGET warren_${name} POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E create_symlink warren_${name} ${folder}/rabbitmq-server)
  # Its tools, which speak its protocol.
  add_executable(warren_${name}_ctl $<TARGET_OBJECTS:warren-ctl> release.cpp)
  get_target_property(definitions warren_${name} COMPILE_DEFINITIONS)
  get_target_property(options warren-ctl LINK_OPTIONS)
  target_compile_definitions(warren_${name}_ctl PRIVATE ${definitions})
  target_link_libraries(warren_${name}_ctl PRIVATE warren_ctl)
  target_link_options(warren_${name}_ctl PRIVATE ${options})
  set_target_properties(warren_${name}_ctl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${folder} OUTPUT_NAME warren-ctl)
  add_dependencies(other_releases warren_${name})
  add_dependencies(warren_${name} warren_${name}_ctl)
  foreach(link rabbitmqctl rabbitmq-plugins rabbitmq-queues rabbitmq-streams rabbitmq-diagnostics rabbitmq-upgrade)
    add_custom_command(TARGET warren_${name}_ctl POST_BUILD
      COMMAND ${CMAKE_COMMAND} -E create_symlink warren-ctl ${folder}/${link})
  endforeach()
endfunction()

warren_release_program(0.0.9 1 1)  # speaks clear text, and is too old for a cluster
warren_release_program(0.10.0 1 4)  # speaks with this release
warren_release_program(0.11.0 4 5)  # speaks with 0.10.0, no longer with this release
