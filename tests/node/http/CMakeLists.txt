warren_test(http_test WITH_BROKER DEPS warren_http FOLDERS lists metrics protocol server)
