#include "cluster/replica/health/finding.h"

#include <fmt/format.h>

namespace warren::replica {

namespace {

const char* measurement_of(Symptom symptom, bool has_ended) {
  switch (symptom) {
    case Symptom::syncs: return has_ended ? "syncs took" : "syncs take";
    case Symptom::reads: return has_ended ? "reads took" : "reads take";
    case Symptom::processor: return has_ended ? "the process paused for" : "the process pauses for";
    case Symptom::network:
    case Symptom::link: break;
  }
  return has_ended ? "the network delayed messages by" : "the network delays messages by";
}

}  // namespace

const char* symptom_name(Symptom symptom) {
  switch (symptom) {
    case Symptom::syncs: return "syncs";
    case Symptom::reads: return "reads";
    case Symptom::processor: return "processor";
    case Symptom::network: return "network";
    case Symptom::link: return "link";
  }
  return "unknown";
}

std::string evidence(const Finding& finding) {
  if (finding.is_hung) return fmt::format("a sync has waited for {} ms", finding.measured_ms);
  const bool has_ended = finding.quiet_ms != 0;
  std::string text = fmt::format(
      "{} {} ms, against {} ms on other {}", measurement_of(finding.symptom, has_ended),
      finding.measured_ms, finding.usual_ms, finding.symptom == Symptom::link ? "links" : "nodes");
  if (has_ended)
    text += fmt::format("; the quiet period ends in {} s", (finding.quiet_ms + 999) / 1000);
  return text;
}

}  // namespace warren::replica
