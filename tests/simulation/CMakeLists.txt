# A fifth of a run is allocation, so the simulators use the node's allocator.
warren_test_library(warren_simulation SOURCES world/*.cpp raft/*.cpp metadata/*.cpp members/*.cpp protocols/*.cpp
                    DEPS warren_lifecycle warren_replica warren_membership warren_metadata warren_storage_disc warren_contents
                    warren_stack warren_mqtt warren_stream_protocol warren_amqp10 $<TARGET_NAME_IF_EXISTS:PkgConfig::JEMALLOC>)
# The world of the queues stands on whole_nodes/, which stands on the library above.
warren_test_library(warren_simulation_runs SOURCES runs/*.cpp queues/*.cpp delays/*.cpp keys/*.cpp
                    DEPS warren_simulation warren_whole_nodes)

# The sources with a place for a catalogued bug are compiled again with WARREN_RAFT_MUTANTS, so that no shipped object knows
# of the bugs. The libraries keep these sources in units of their own, and a program with these objects links none of those.
get_property(all_sources GLOBAL PROPERTY WARREN_LIBRARY_SOURCES)
add_library(warren_mutant_objects OBJECT ${CMAKE_SOURCE_DIR}/cluster/raft/mutant.cpp)
foreach(source ${all_sources})
  file(STRINGS ${source} places LIMIT_COUNT 1 REGEX "WARREN_MUTANT\\(")
  if(places)
    warren_sources(warren_mutant_objects product ${source})
  endif()
endforeach()
target_compile_definitions(warren_mutant_objects PUBLIC WARREN_RAFT_MUTANTS)
target_link_libraries(warren_mutant_objects PUBLIC warren_simulation)
add_library(warren_mutants INTERFACE)
target_link_libraries(warren_mutants INTERFACE warren_mutant_objects)
target_sources(warren_mutants INTERFACE $<TARGET_OBJECTS:warren_mutant_objects>)

foreach(program warren-simulate warren-simulate-mutants)
  add_executable(${program} runs/simulate_main.cpp)
  target_link_libraries(${program} PRIVATE warren_simulation_runs)
endforeach()
target_link_libraries(warren-simulate-mutants PRIVATE warren_mutants)
warren_test(simulation_test FOLDERS keys members protocols queues runs DEPS warren_simulation_runs warren_storage_memory)
