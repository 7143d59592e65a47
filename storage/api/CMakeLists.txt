warren_room(warren_storage_api DEPS warren_base TOGETHER)
