# The simulator twice: once over the shipped core, once over a core in which catalogued bugs can be
# switched on (every source again with WARREN_RAFT_MUTANTS, so that no shipped object knows of them).
file(GLOB simulation_sources CONFIGURE_DEPENDS *.cpp)
list(FILTER simulation_sources EXCLUDE REGEX "_test.cpp$|_main.cpp$")
large_units(together shipped SOURCES ${simulation_sources})
file(GLOB protocol_sources CONFIGURE_DEPENDS protocols/*.cpp delays/*.cpp keys/*.cpp)
list(FILTER protocol_sources EXCLUDE REGEX "_test.cpp$")
large_units(protocol_units protocols SOURCES ${protocol_sources})
add_library(warren_simulation STATIC ${together} ${protocol_units})
target_link_libraries(warren_simulation PUBLIC warren_lifecycle warren_replica warren_membership warren_metadata warren_storage_disc warren_contents warren_stack
                      warren_mqtt warren_stream_protocol warren_amqp10)

file(GLOB mutant_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/cluster/raft/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/replica/*.cpp ${CMAKE_SOURCE_DIR}/cluster/replica/pacing/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/replica/stamps/*.cpp ${CMAKE_SOURCE_DIR}/cluster/replica/health/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/replica/reads/*.cpp ${CMAKE_SOURCE_DIR}/cluster/replica/snapshots/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/metadata/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/membership/*.cpp
     ${CMAKE_SOURCE_DIR}/cluster/lifecycle/member_changes.cpp ${CMAKE_SOURCE_DIR}/cluster/lifecycle/roster.cpp)
list(FILTER simulation_sources EXCLUDE REGEX "/queue[^/]*$")  # a broker over the shipped core
large_units(together mutants SOURCES ${simulation_sources})
large_units(mutant_units mutant_cores SOURCES ${mutant_sources})
add_library(warren_simulation_mutants STATIC ${together} ${mutant_units})
target_compile_definitions(warren_simulation_mutants PUBLIC WARREN_RAFT_MUTANTS)
target_link_libraries(warren_simulation_mutants PUBLIC warren_storage_disc warren_proto Boost::json fmt::fmt)

add_executable(warren-simulate simulate_main.cpp)
target_link_libraries(warren-simulate PRIVATE warren_simulation)
add_executable(warren-simulate-mutants simulate_main.cpp)
target_link_libraries(warren-simulate-mutants PRIVATE warren_simulation_mutants)
warren_use_headers(broker warren_simulation)
foreach(target warren_simulation_mutants warren-simulate warren-simulate-mutants)
  warren_use_headers(base ${target})
endforeach()
warren_test(simulation_test FOLDERS keys protocols DEPS warren_simulation warren_storage_memory)
# A fifth of a run is allocation.
if(TARGET PkgConfig::JEMALLOC)
  foreach(program warren-simulate warren-simulate-mutants)
    target_link_libraries(${program} PRIVATE PkgConfig::JEMALLOC)
  endforeach()
endif()
