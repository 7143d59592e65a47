#pragma once
// The cause with which a world takes a queue out of service on purpose. Any other ends the run.

namespace warren::simulation::whole_nodes {

inline constexpr const char* kFaultByOperator = "an operator has run fail_queue";

}  // namespace warren::simulation::whole_nodes
