warren_test(control_test WITH_BROKER DEPS warren_control)
