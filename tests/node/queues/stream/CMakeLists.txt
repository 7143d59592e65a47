warren_test(stream_test DEPS warren_queue_logs)
