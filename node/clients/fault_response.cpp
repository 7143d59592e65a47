#include "node/clients/fault_response.h"

#include "base/error_cause.h"

namespace warren::broker {

FaultResponse response_to(const Error& error, const FaultContext& context) {
  const bool may_pass = error.code == Errc::unavailable || error.code == Errc::timeout ||
                        error.cause == Cause::backend_failed ||
                        (error.code == Errc::not_found && context.catch_up_failed);
  if (!context.is_application) return FaultResponse::close_channel;
  // A check is still pending here only if the request needs more answers than a login can keep.
  const bool may_wait =
      context.time_left_ms > 0 && context.has_memory && error.cause != Cause::backend_pending;
  if (may_wait && (may_pass || error.cause == Cause::no_memory)) return FaultResponse::wait;
  // A lack of memory that has outlasted the wait is a limit like any other.
  return may_pass ? FaultResponse::close_connection : FaultResponse::close_channel;
}

}  // namespace warren::broker
