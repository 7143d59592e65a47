#pragma once
// The messages with which a stream's leader lends the place of a reader to that reader's node. They
// travel as notices and as PlaceReport.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/queues/stream/stream_reader.h"

namespace warren::broker {

/// The place of a reader, which means the same in every copy of the stream.
struct LoanedPlace {
  Position wanted{1};
  Millis since{0};
  LogIndex passed{0};    ///< the reader needs no entry up to this one
  bool is_begun{false};  ///< a reader of chunks gets no message before `wanted`

  static LoanedPlace of(const StreamReader& reader);
  void apply_to(StreamReader& reader) const;
  bool operator==(const LoanedPlace&) const = default;
};

/// The leader sends this to the reader's node.
struct LoanNotice {
  Position end{0};  ///< follows the last committed message
  bool is_paused{false};
  std::optional<LoanedPlace> place{};  ///< if set, the node serves the reader from here on
};

/// The reader's node sends this to the leader.
struct LoanReport {
  enum class Kind : std::uint8_t { request, progress, give_back };
  Kind kind{Kind::request};
  LoanedPlace place{};
  std::uint64_t unacknowledged{0};
  /// These count for all readers of the node, since its last report.
  std::uint64_t deliver{0}, deliver_no_ack{0}, ack{0};
};

std::string encode_loan_notice(const LoanNotice& notice);
std::optional<LoanNotice> decode_loan_notice(std::string_view bytes);
std::string encode_loan_report(const LoanReport& report);
std::optional<LoanReport> decode_loan_report(std::string_view bytes);

}  // namespace warren::broker
