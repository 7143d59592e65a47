warren_test(stats_test WITH_BROKER DEPS warren_stats)
