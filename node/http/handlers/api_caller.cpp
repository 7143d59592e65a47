#include "node/http/handlers/api_caller.h"

#include "base/error_cause.h"

namespace warren::http {

void fail_change(Call& call, const Error& error) {
  const auto* queue = call.serving() && error.code == Errc::not_found
                          ? call.broker().catalogue().find_queue(call.at("vhost"), call.at("name"))
                          : nullptr;
  if (queue != nullptr && error.cause == Cause::queue_unreachable)
    return call.fail(make_error(Errc::unavailable, error.text));
  call.fail(error);
}

}  // namespace warren::http
