warren_test(runtime_test DEPS warren_runtime FOLDERS crash timeline)
