#pragma once
// Lets a stream keep more publisher references than TrackedNumbers::kMost, because a forgotten one
// would let its repeated messages in again. Every copy must forget alike, so the rule begins with a
// record in the log: a publishing id of the empty reference, which no named publisher has. Pure.

#include <cstddef>
#include <string>
#include <string_view>

#include "node/queues/stream/stream_index.h"

namespace warren::broker {

inline constexpr std::string_view kKeepingReference;
inline constexpr std::size_t kPublisherReferencesMax = 100'000;

/// Whether a leader should log keeping_record() before it logs up to `coming` further references.
bool needs_keeping_record(const StreamIndex& index, std::size_t coming);
/// Requires: the feature flag `lasting_transfers`.
std::string keeping_record();
/// Whether a leader must refuse the record with the reason `maxlen`, because it would add a
/// reference beyond kPublisherReferencesMax, or one beyond TrackedNumbers::kMost while the node has
/// no memory for references. Restored messages are exempt.
bool exceeds_references(const StreamIndex& index, const MessageView& record);
/// Call after a cut. Above the usual number, it forgets the references that have no messages left.
void forget_references_without_messages(StreamIndex& index);

}  // namespace warren::broker
