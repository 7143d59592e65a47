add_executable(warren allocator.cpp)
target_link_libraries(warren PRIVATE warren_http warren_offline $<TARGET_NAME_IF_EXISTS:warren_perf>)
if(TARGET warren_perf)
  target_compile_definitions(warren PRIVATE WARREN_WITH_PERF)
endif()
if(WARREN_SANITIZE OR WARREN_SANITIZE_THREADS OR WARREN_FUZZ)  # A sanitizer has its own pthread_create.
  target_compile_definitions(warren PRIVATE WARREN_SANITIZED)
endif()
# The server gives memory back after a backlog; other allocators keep it (docs of the build).
if(TARGET PkgConfig::JEMALLOC)
  target_link_libraries(warren PRIVATE PkgConfig::JEMALLOC)
endif()
if(MOLD AND NOT WARREN_SANITIZE)  # mold 1.10 crashes when it folds instrumented functions.
  target_link_options(warren PRIVATE -Wl,--gc-sections -Wl,--icf=safe)
endif()
add_custom_command(TARGET warren POST_BUILD
  COMMAND ${CMAKE_COMMAND} -E create_symlink warren ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/rabbitmq-server)

warren_sources(warren product main.cpp)
# A shared library calls the program's copy of a template instead of its own. Optimised units inline most members of
# std::string and of fmt, so a quick build would have only unoptimised copies of them. One more unit supplies optimised ones.
if(WARREN_QUICK_BUILD AND NOT WARREN_SANITIZE)
  file(CONFIGURE OUTPUT optimised_templates.cpp
       CONTENT "#include <fmt/format-inl.h>\n#include <string>\ntemplate class std::basic_string<char>;\n")
  target_sources(warren PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/optimised_templates.cpp)
endif()

add_executable(warren-ctl tools.cpp)
target_link_libraries(warren-ctl PRIVATE warren_ctl)
# Half of what it takes to start was libprotobuf. Ahead of all others, these two leave that nothing to give, nor spdlog.
find_library(PROTOBUF_LITE libprotobuf-lite.a)
target_link_options(warren-ctl PRIVATE -Wl,--as-needed -Wl,--gc-sections $<TARGET_FILE:fmt::fmt>
                    $<$<BOOL:${PROTOBUF_LITE}>:${PROTOBUF_LITE}>)
add_dependencies(warren warren-ctl)  # an install needs both
foreach(name rabbitmqctl rabbitmq-plugins rabbitmq-queues rabbitmq-streams rabbitmq-diagnostics rabbitmq-upgrade)
  add_custom_command(TARGET warren-ctl POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E create_symlink warren-ctl ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name})
endforeach()
