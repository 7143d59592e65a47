warren_test(base_test DEPS warren_base FOLDERS plumbing)
