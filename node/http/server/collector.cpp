#include "node/http/server/collector.h"

#include "base/error_cause.h"

namespace warren::http {

void Collector::fail(Errc code, std::string text) {
  if (ended) return;
  error = received_error(code, std::move(text));
  finish();
}

}  // namespace warren::http
