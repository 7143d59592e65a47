warren_test(outbound_test DEPS warren_outbound)
