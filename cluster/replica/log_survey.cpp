#include "cluster/replica/log_survey.h"

#include <utility>

namespace warren::replica {

namespace {

void apply_stored_terms(const raft::TermStarts& terms, LogSurvey& survey) {
  for (auto& [index, hole] : survey.holes) {
    const auto term = terms.term_at(index);
    if (!term || *term < hole.least || *term > hole.most) continue;
    hole = {*term, *term};
    if (index == survey.end.index) survey.end.term = *term;
  }
}

}  // namespace

Result<LogSurvey> survey_log(const storage::Store& store, const GroupRecord& record) {
  LogSurvey survey;
  survey.config = *record.base.config;
  raft::LogEnd readable{record.base.term, record.base.index};
  survey.end = readable;
  const auto visit = [&](const raft::Entry& entry) -> Result<void> {
    if (entry.kind == raft::EntryKind::config) {
      auto config = raft::decode_config(entry.body.bytes);
      if (!config) return config.error();
      survey.config = std::move(*config);
    }
    for (auto at = survey.holes.upper_bound(readable.index); at != survey.holes.end(); ++at)
      at->second.most = entry.term;
    survey.end = readable = {entry.term, entry.index};
    return {};
  };
  for (;;) {
    const auto read = scan_log(store, record, survey.end.index, visit);
    if (read) break;
    if (read.error().code != Errc::corruption || survey.holes.size() >= kUnreadableEntriesMax)
      return read.error();
    survey.end = {record.hard.term, survey.end.index + 1};
    survey.holes[survey.end.index] = {readable.term, record.hard.term};
  }
  apply_stored_terms(record.terms, survey);
  return survey;
}

}  // namespace warren::replica
