warren_test(net_test DEPS warren_net)
