warren_room(warren_metadata DEPS warren_base warren_proto warren_replica fmt::fmt FOLDERS leases)
