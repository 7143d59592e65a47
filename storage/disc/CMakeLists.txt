warren_room(warren_storage_disc DEPS warren_storage_api RocksDB::rocksdb-shared
            TOGETHER ALONE bulk_read.cpp log_files.cpp room.cpp)
