#include "node/migration/queues/stored_totals.h"

#include <fmt/format.h>

#include "base/json_text.h"
#include "node/broker/definitions/migration_record.h"

namespace warren::migration {

namespace {

/// One call of load_contents asks a queue about all of them.
constexpr std::size_t kSourcesMax = 1000;

json::object totals_note(std::uint64_t source, const Counts& counts) {
  return {{"source", source},
          {"moved_into_deleted", counts.moved},
          {"returned", counts.returned},
          {"duplicates", counts.duplicates}};
}

}  // namespace

StoredTotals::StoredTotals(Env& env)
    : env_(env), source_((env.random() >> 1) | 1), note_(totals_note(source_, {})) {
  refresh();
}

void StoredTotals::refresh() {
  const std::string prefix = fmt::format("{}{}", broker::kMigrationRecordPrefix, kTotalsNote);
  other_sources_.clear();
  of_others_ = {};
  for (const metadata::ParameterDef& parameter : env_.catalogue().parameters()) {
    if (!parameter.vhost.empty() || !parameter.name.starts_with(prefix)) continue;
    const json::object note = object_of(parsed_json(parameter.value));
    const std::uint64_t source = number_in(note, "source");
    if (source == source_) continue;
    if (other_sources_.size() < kSourcesMax) other_sources_.push_back(source);
    of_others_ += {0, number_in(note, "moved_into_deleted"), number_in(note, "returned"),
                   number_in(note, "duplicates")};
  }
}

void StoredTotals::store(const Counts& own, const std::function<void()>& stored) {
  const json::object note = totals_note(source_, own);
  if (note == note_) return stored();
  note_.clear();
  storing_ = true;
  commit_all(env_, {put_note(fmt::format("{}{:x}", kTotalsNote, source_), note)},
             lifetime_.guard([this, note, stored](const Result<void>& result) {
               storing_ = false;
               if (!result) return;
               note_ = note;
               stored();
             }));
}

}  // namespace warren::migration
