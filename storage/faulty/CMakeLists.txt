warren_room(warren_storage_faulty DEPS warren_storage_api SEPARATE)  # Only tests link it.
