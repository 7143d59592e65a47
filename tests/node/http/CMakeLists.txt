warren_test(http_test DEPS warren_http FOLDERS lists metrics protocol server)
