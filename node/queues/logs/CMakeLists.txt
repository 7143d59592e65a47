warren_room(warren_queue_logs DEPS warren_base warren_membership warren_metadata warren_placement warren_replica warren_stream TOGETHER
            ALONE bulk_reads.cpp)
