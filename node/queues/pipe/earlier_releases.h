#pragma once
// The forms in which peers before version 7 of the pipes exchange grants, reports, requests and
// notices. The two classes are short-lived views of a side. Pure.

#include <functional>
#include <span>
#include <string_view>
#include <utility>

#include "node/queues/pipe/client_side.h"
#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

/// Speaks to a home node of an earlier release.
class EarlierHome {
 public:
  explicit EarlierHome(ClientSide& side) : side_(side) {}

  /// Such a node keeps a delivery only for a consumer that acknowledges, and reads a group from the
  /// arguments.
  static void adapt(ConsumerSpec& spec);
  /// Returns false if the delivery is a message.
  static bool pass_notice(const Delivery& delivery, ConsumerSink& sink);
  /// Such a node knows a claimed rejection or return by its holder.
  HolderId holder_of_repeated(bool is_rejected) const;
  void send_report(metadata::QueueUid uid, std::uint64_t term, Attachment report);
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

  static void adapt(ConsumerSpec& spec);
  /// Reads Op::attach, Op::attach_active or Op::attach_counted, from behind the term.
  static Attachment take_report(Op op, In& in);
  /// Reads Op::credit, Op::allow or Op::permit as the whole grant that results from it.
  std::pair<HolderId, Grant> take_grant(Op op, In& in) const;
  void write_notice(HolderId holder, std::string_view notice);
  void write_role(HolderId holder, RoleNotice notice);
  /// Returns false if the subscription is no query.
  bool serve_query(ServedQueue& queue, std::uint64_t request, HolderId holder,
                   const ConsumerSpec& spec);
  /// Returns false if the settlement is an ordinary one.
  bool serve_settlement(ServedQueue& queue, HolderId holder, std::span<const Position> positions,
                        Settle how, std::string_view headers) const;
  /// As ServedQueue::get, but also takes GetMode::removed, and the get that stands for an EndQuery.
  static void get(ServedQueue& queue, HolderId holder, GetMode mode,
                  std::function<void(const GetResult&)> done);

 private:
  HomeSide& side_;
};

}  // namespace warren::broker::pipe
