#pragma once
// The forms in which peers before version 7 of the pipes exchange grants, requests and notices. The
// two classes are short-lived views of a side. Pure.

#include <functional>
#include <span>
#include <string_view>
#include <utility>

#include "node/queues/pipe/client_side.h"
#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

/// No message has this position. A delivery with it is a notice, and a settlement that begins with
/// it has a PlaceReport as its headers.
inline constexpr Position kLoanPosition = 0;

/// Speaks to a home node of an earlier release.
class EarlierHome {
 public:
  explicit EarlierHome(ClientSide& side) : side_(side) {}

  /// Such a node keeps a delivery only for a consumer that acknowledges.
  static void adapt(ConsumerSpec& spec);
  static bool is_notice(const Delivery& delivery) { return delivery.position == kLoanPosition; }
  void send_grant(metadata::QueueUid uid, HolderId holder, const Grant& last, const Grant& next);
  void send_request(metadata::QueueUid uid, HolderId holder, const LeaderRequest& request,
                    const OnReply& done);
  /// A FactsQuery travels as a subscription that gets one delivery, or is cancelled.
  void answer_query(const Delivery& delivery);
  void fail_query(HolderId holder, QueueError error);

 private:
  void send_query(metadata::QueueUid uid, HolderId holder, const FactsQuery& query,
                  const OnReply& done);

  ClientSide& side_;
};

/// Serves a client's node of an earlier release.
class EarlierClient {
 public:
  explicit EarlierClient(HomeSide& side) : side_(side) {}

  /// Reads Op::credit, Op::allow or Op::permit as the whole grant that results from it.
  std::pair<HolderId, Grant> take_grant(Op op, In& in) const;
  void write_notice(HolderId holder, std::string_view notice);
  /// Returns false if the subscription is no query.
  bool serve_query(ServedQueue& queue, std::uint64_t request, HolderId holder,
                   const ConsumerSpec& spec);
  /// Returns false if the settlement is no report.
  static bool take_place_report(ServedQueue& queue, HolderId holder,
                                std::span<const Position> positions, std::string_view headers);
  /// As ServedQueue::get, but also takes GetMode::removed, and the get that stands for an EndQuery.
  static void get(ServedQueue& queue, HolderId holder, GetMode mode,
                  std::function<void(const GetResult&)> done);

 private:
  HomeSide& side_;
};

}  // namespace warren::broker::pipe
