#pragma once
// Publishing, stored offsets and queries of one connection for one stream. Pure. Owner: the
// connection, on the broker's thread.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/result.h"
#include "node/protocols/stream/access/stream_link.h"
#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::stream_protocol {

using broker::PublishedEntry;
using broker::StreamFacts;

/// A query must not disturb a publisher that is running, so its newest entries pass a fence.
inline constexpr Millis kFenceGraceMs = 250;

/// No callback runs inside a call or after the handle's destruction. Any callback may destroy it.
class StreamHandle {
 public:
  explicit StreamHandle(StreamLink link);
  ~StreamHandle();
  StreamHandle(const StreamHandle&) = delete;
  StreamHandle& operator=(const StreamHandle&) = delete;

  const StreamLink& link() const;

  /// Stores the entries of one Publish frame, and copies them before it returns. Requires: every
  /// entry is whole and has at least one record.
  /// Without a reference, `done` gets false if the stream has refused an entry or has no leader.
  /// With a reference (at most 255 bytes), `done` never gets false: refused entries and all later
  /// ones are held for resend_held(). An entry whose id is not above the highest stored one is
  /// dropped and counts as stored. `waited_ms` is the time since the frame reached this node.
  void publish(std::string_view reference, std::span<const PublishedEntry> entries,
               std::function<void(bool stored)> done, Millis waited_ms = 0);
  /// Calls `then` when the stream has answered all that was sent before.
  void after_writes(std::function<void()> then);
  /// `notify` is called when entries begin to be held, and when is_fenced() becomes true. It must
  /// not call the handle.
  void on_held(std::function<void()> notify);
  /// Offers the held entries to the stream again. Returns true if some were not held before.
  bool resend_held();
  std::size_t held_bytes() const;
  /// Whether held entries will never be stored, because another handle has fenced their reference.
  bool is_fenced() const;
  /// Stores the offset of a reference of at most 255 bytes, or erases it. `done` may be empty.
  /// Returns false if the stream has answered within the call, so that a refusal is certain. An
  /// offset that is refused later may have been stored. `arrived_ms` is that of
  /// broker::StoredOffset.
  bool store_offset(std::string_view reference, std::optional<std::uint64_t> offset,
                    std::function<void(bool stored)> done = {}, std::uint64_t arrived_ms = 0);

  /// Asks for the stream's chunk ids, and for the offset and the publishing id of `reference`. An
  /// empty reference asks for those of all references. The answer covers every earlier call of this
  /// handle. Errors: not_found (the stream is deleted), unavailable (it has no leader, or entries
  /// of the reference are held).
  void query(std::string_view reference, std::function<void(Result<StreamFacts>)> done);
  /// As query(), for a client that may go on from the publishing id in the answer. It sets a fence:
  /// entries of the reference that other handles hold, or that have been under way for more than
  /// kFenceGraceMs, are never stored. Requires: `reference` is not empty.
  void query_and_fence(std::string_view reference, std::function<void(Result<StreamFacts>)> done);
  /// As query(), but only for the chunk ids.
  void stats(std::function<void(Result<StreamFacts>)> done);

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace warren::stream_protocol
