warren_test(ldap_test DEPS warren_logins_ldap)
