warren_room(warren_stats DEPS warren_runtime)
