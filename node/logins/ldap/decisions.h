#pragma once
// The binds and searches with which a login or a permission is decided.

#include "node/access/remote_backend.h"
#include "node/logins/ldap/directory.h"

namespace warren::logins::ldap {

/// Errors: unauthenticated if the user is refused; any other code for a failure.
Result<access::RemoteUser> log_in(const config::LdapSettings& settings, Directory& directory,
                                  const access::LoginRequest& request);

const config::LdapQuery& query_for(const config::LdapSettings& settings,
                                   const access::PermissionQuestion& question);

/// Requires: `user` has the state that log_in gave it.
Result<bool> permits(const config::LdapSettings& settings, Directory& directory,
                     const access::RemoteUser& user, const access::PermissionQuestion& question);

/// Describes the question for the log.
std::string describe(const access::PermissionQuestion& question);

}  // namespace warren::logins::ldap
