#pragma once
// Makes a new record of a message that travels on: as a dead letter, after a delay, or in a move.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "node/message/message.h"

namespace warren::broker {

/// The parts in which a copy differs from its original. An empty optional keeps the original's
/// value.
struct RecordChanges {
  /// Requires of both: at most kMaxNameBytes.
  std::optional<std::string_view> exchange{}, routing_key{};
  std::optional<std::string_view> props{};
  /// A new time of arrival also removes the RestoreMark.
  std::optional<std::uint64_t> timestamp_ms{}, expiration_ms{};
  /// MessageFlags. kHasNative and kHasSource follow from the copy's sections, whatever these say.
  std::uint8_t set_flags{0}, clear_flags{0};
  /// Leaves out the body and the native section.
  bool without_content{false};
  /// The original's source is never copied: it names an earlier step of the message's way.
  std::optional<MessageSource> source{};
  /// A large body gets its room in the copy, but its bytes are left for the caller to write.
  bool defers_large_body{false};
};

/// Whether a copy of the body takes too long for one turn.
bool is_large_body(std::size_t bytes);

/// Returns a block that holds the one new record.
BlockRef copy_record(const MessageView& original, const RecordChanges& changes);

}  // namespace warren::broker
