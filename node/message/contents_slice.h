#pragma once
// A part of a queue's contents as it travels to a backup or to a standby cluster. The bytes are
// described in node/queues/contents/README.md.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/message/slice_routes.h"
#include "node/message/slice_transfers.h"

namespace warren::broker {

/// One control call carries at most this many bytes of slices. A larger slice is sent in parts.
inline constexpr std::size_t kLoadCallBytes = std::size_t{8} << 20;

/// All positions are those of the source queue. A stream's offset is its position minus one.
struct ContentsSlice {
  /// The messages [first, first + count), whose records take `bytes`. In a stream it is a chunk.
  struct Stretch {
    std::uint64_t first{0};
    std::uint32_t count{0};
    std::uint64_t bytes{0};
    std::int64_t wall_ms{0};     ///< of a chunk
    bool begins_segment{false};  ///< of a chunk
    bool operator==(const Stretch&) const = default;
  };
  /// A message that has come back from a consumer.
  struct Returned {
    enum class State : std::uint8_t { ready, rejected, beyond_limit };
    std::uint64_t position{0};
    std::uint32_t failures{0};
    std::int64_t retry_at_ms{0};  ///< the wall time of its next delivery; 0 = at once
    State state{State::ready};    ///< the other two are dead letters that have not arrived yet
    bool operator==(const Returned&) const = default;
  };
  /// The positions [first, end).
  struct Positions {
    std::uint64_t first{0}, end{0};
    bool operator==(const Positions&) const = default;
  };

  bool stream{false};
  /// The slice has every live message of [from, next). `next` is the position after its last
  /// message, or `from` if it has none.
  std::uint64_t from{1}, next{1};
  std::uint64_t source_first{1};     ///< the source had no message below this position
  std::uint64_t source_end{1};       ///< nor at or above this one
  std::uint64_t delivered_below{0};  ///< lower positions may have been delivered
  std::vector<Stretch> stretches;    ///< ascending
  std::vector<Returned> returned;    ///< ascending; of the stretches and of `window`
  std::string_view records;          ///< those of all stretches, as in message.h, without gaps
  /// The stream protocol's stored offsets and publishing ids, if the stream has any. Only the slice
  /// that ends a read has them (node/queues/stream/stream_requests.h).
  std::string tracking;
  /// Of the stretches and of `window`. Each of these messages is also in `returned`.
  SliceRoutes routes;
  /// Only for a backup. The decisions are of messages in `returned`. The receipts belong to the
  /// queue's messages below `source_end`.
  SliceTransfers transfers;

  // ---- only for a mirror, which also follows what happens to the messages below `from`
  Positions window;             ///< `live` has every live position in here
  std::vector<Positions> live;  ///< ascending
  /// The last live message below `from` (0 = none), and its fingerprint. A mirror that holds
  /// another message there has copied a history that the source has lost.
  std::uint64_t anchor{0}, anchor_fingerprint{0};

  std::uint64_t messages() const;
  bool operator==(const ContentsSlice&) const = default;
};

std::string encode_slice(const ContentsSlice& slice);
/// Checks everything, including the framing of each record. `records` points into `bytes`.
/// Errors: corruption, unsupported (a later version).
Result<ContentsSlice> decode_slice(std::string_view bytes);

}  // namespace warren::broker
