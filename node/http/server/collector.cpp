#include "node/http/server/collector.h"

namespace warren::http {

void Collector::on_failure(const Error& why) {
  if (ended) return;
  error = why;
  finish();
}

}  // namespace warren::http
