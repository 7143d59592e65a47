#pragma once
// The findings of a plan about streams. Pure.

#include "node/migration/core/part.h"
#include "node/migration/streams/outgoing.h"

namespace warren::migration {

/// The option of the record with the names that the operator has listed.
inline constexpr std::string_view kStreamNamesOption = "stream_names";

StreamDialect dialect_of(const Estate& estate, const Source& source);

/// Names the data of streams that this broker does not reveal.
void add_unrevealed(const Estate& estate, const Source& source, Sentences& left_behind);
void check_streams(const Estate& estate, const Record& record, Findings& findings);

}  // namespace warren::migration
