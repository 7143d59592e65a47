warren_room(warren_metadata DEPS warren_base warren_proto warren_replica fmt::fmt
            TOGETHER ALONE apply_topology.cpp proposer.cpp)
# The tools use only a few of its functions.
target_compile_options(warren_metadata PRIVATE -ffunction-sections -fdata-sections)
