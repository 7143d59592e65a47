#pragma once
// Decides what a stream's leader does with a record of the stream protocol. Owner: a StreamQueue.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/queues/queue/queue_api.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

class PackIntake {
 public:
  struct Decision {
    bool refused{false};
    std::uint32_t positions{0};  ///< of the pack to append; 0 if there is nothing new
    BlockRef rest{};             ///< the pack to append instead, without its duplicate entries
    std::string log_record{};    ///< a stored offset, which is appended to the log as it is
  };

  /// Returns nothing for an ordinary message. `next` is the position that a pack would get. The
  /// caller must carry the decision out. A pack is refused if its predecessor is not in the log,
  /// since a repetition of the predecessor would otherwise be taken for a duplicate.
  /// An offset that has waited is refused if the stored one has arrived after it.
  std::optional<Decision> admit(const MessageView& record, const StreamIndex& index, Position next,
                                Millis now);
  /// Returns the log record of the fence that a query asks for, which the caller must append. From
  /// then on, packs of that reference are refused if their fence limit is below `now`.
  std::optional<std::string> fence(const FactsQuery& query, const StreamIndex& index, Millis now);

 private:
  /// The highest publishing id in a pack that may not be committed yet.
  struct Appended {
    std::uint64_t id{0};
    Position end{0};
  };
  Decision admit_offset(std::string_view request, const StreamIndex& index, std::uint64_t now);
  std::optional<std::uint64_t> highest_id(std::string_view reference, const StreamIndex& index);
  std::uint64_t newest_fence(std::string_view reference, const StreamIndex& index);

  std::map<std::string, Appended, std::less<>> appended_;
  std::map<std::string, std::uint64_t, std::less<>> fences_;  ///< those that are not committed yet
  /// The arrival times of the offsets that may not be committed yet.
  std::map<std::string, std::uint64_t, std::less<>> arrivals_;
  std::size_t kept_arrivals_{0};  ///< their number when the committed ones were last removed
};

}  // namespace warren::broker
