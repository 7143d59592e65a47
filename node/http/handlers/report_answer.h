#pragma once
// The answer to long work that reports its progress as rows, and ends with a final report.

#include "node/http/handlers/handlers.h"

namespace warren::http {

/// The sink answers with the final report, and with the status 503 unless that says `finished`.
/// With `progress`, each report is a line of the answer, and the sink closes when the client has
/// gone. Requires: the work does not fail after its first row.
std::shared_ptr<transport::CallSink> report_answer(const CallRef& call, bool progress);

}  // namespace warren::http
