warren_room(warren_replica DEPS warren_raft warren_storage_api FOLDERS health pacing reads snapshots stamps)
