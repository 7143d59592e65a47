warren_test(stats_test DEPS warren_stats)
