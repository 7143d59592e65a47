warren_room(warren_storage_journal DEPS warren_storage_api Threads::Threads)
