#pragma once
// Says which bytes of a table file the store cannot do without. Owner: SafetyCopies.

#include <optional>
#include <string>
#include <vector>

#include "storage/api/store.h"
#include "storage/disc/safety_copy.h"

namespace warren::storage {

/// In a table of the log: the blocks with entries of `vital_group` and of the logs from
/// kFirstVitalLog on, and everything behind the data blocks (index, properties, footer). In a small
/// table of references, and in any other table: all bytes. Returns nullopt if one of those bytes
/// fails its checksum.
std::optional<std::vector<ByteRange>> vital_ranges(const std::string& table, GroupUid vital_group);

/// Reads the whole table, and returns whether all its checksums are right.
bool is_sound_table(const std::string& table);

}  // namespace warren::storage
