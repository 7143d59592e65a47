#pragma once
// Publishing, stored offsets and queries of one connection for one stream. Pure. Owner: the
// connection, on the broker's thread.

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

/// No callback runs inside a call or after the handle's destruction. Any callback may destroy it.
class StreamHandle {
 public:
  explicit StreamHandle(StreamLink link);
  ~StreamHandle();
  StreamHandle(const StreamHandle&) = delete;
  StreamHandle& operator=(const StreamHandle&) = delete;

  const StreamLink& link() const;

  /// Stores the entries of one Publish frame, and copies them before it returns. With a reference
  /// (at most 255 bytes), an entry whose id is not above the highest stored one is dropped and
  /// counts as stored. `done` gets false if the stream has refused an entry, or had no leader for
  /// ten seconds. Requires: every entry is whole and has at least one record.
  /// `predecessor` is the highest id of the publisher's unanswered frames. The stream refuses the
  /// entries unless it has stored that id or a higher one.
  void publish(std::string_view reference, std::span<const PublishedEntry> entries,
               std::function<void(bool stored)> done,
               std::optional<std::uint64_t> predecessor = std::nullopt);
  /// Stores the offset of a reference of at most 255 bytes, or erases it. `done` may be empty.
  void store_offset(std::string_view reference, std::optional<std::uint64_t> offset,
                    std::function<void(bool stored)> done = {});

  /// Asks for the stream's chunk ids, and for the offset and the publishing id of `reference`. An
  /// empty reference asks for those of all references. The answer covers every earlier call of this
  /// handle. Errors: not_found (the stream is deleted), unavailable (it has no leader).
  void query(std::string_view reference, std::function<void(Result<StreamFacts>)> done);
  /// As query(), but only for the chunk ids.
  void stats(std::function<void(Result<StreamFacts>)> done);

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace warren::stream_protocol
