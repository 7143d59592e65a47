#include "cluster/transport/peers/end_evidence.h"

#include "base/error_cause.h"

namespace warren::transport {

/// Later failures do not withdraw the finding. The host may have gone, or a new process may be
/// starting there. A stopped application has lost its clients and transient queues, too.
void EndEvidence::on_dial_failed(const Error& why) {
  if (why.cause == Cause::port_closed || why.cause == Cause::other_node_answered ||
      why.cause == Cause::app_not_running)
    has_left_port_ = true;
}

void EndEvidence::close() {
  own_.release();
  peers_.release();
}

}  // namespace warren::transport
