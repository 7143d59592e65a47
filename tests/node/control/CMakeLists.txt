warren_test(control_test DEPS warren_control)
