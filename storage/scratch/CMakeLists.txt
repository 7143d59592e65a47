warren_room(warren_storage_scratch DEPS warren_base Threads::Threads)
