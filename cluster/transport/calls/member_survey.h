#pragma once
// Questions to all members, each over a new connection. A standing link proves nothing, because it
// outlives the cookie, the address and the firewall rule with which it was made. Private to
// cluster/transport.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/transport/auth/cookie_state.h"
#include "cluster/transport/calls/doctor.h"

namespace warren::transport {

/// `done` runs once, on any thread.
void survey_cookies(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                    const std::vector<std::string>& members,
                    const std::function<void(std::vector<MemberCookies>)>& done);

/// Runs the doctor on this node, and adds lines `link` for every member. `done` runs once, on any
/// thread.
void survey_links(const std::shared_ptr<Workers>& workers, const DoctorOptions& options,
                  const std::vector<std::string>& members,
                  const std::function<void(std::vector<DoctorCheck>)>& done);

}  // namespace warren::transport
