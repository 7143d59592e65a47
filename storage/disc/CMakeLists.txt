warren_room(warren_storage_disc DEPS warren_storage_api RocksDB::rocksdb-shared
            FOLDERS bodies growing pacing runs)
