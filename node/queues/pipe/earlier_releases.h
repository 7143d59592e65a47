#pragma once
// The forms in which peers with earlier versions of the pipes exchange grants, reports, requests
// and notices. The two classes are short-lived views of a side. A side calls them for every peer,
// and they change nothing for a peer that knows the current forms. Pure.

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
  void adapt(ConsumerSpec& spec) const;
  Op adapt(Op op) const {
    return op == Op::publish_unconfirmed && !peer().takes_unconfirmed_publishes() ? Op::publish_next
                                                                                  : op;
  }
  GetMode adapt(GetMode mode) const {
    return peer().has_current_forms() ? mode : GetMode::client_settles;
  }
  std::uint64_t delivery_limit(std::uint64_t wanted) const {
    return peer().limits_deliveries() ? wanted : ConsumerSink::kNoLimit;
  }
  /// Returns false if the delivery is a message.
  bool pass_notice(const Delivery& delivery, ConsumerSink& sink) const {
    return !peer().has_current_forms() && pass_carried_notice(delivery, sink);
  }
  /// Such a node knows a claimed rejection or return by its holder.
  HolderId holder_of_repeated(bool is_rejected) const;
  /// These three return false if the caller has to send the current form.
  bool send_report(metadata::QueueUid uid, std::uint64_t term, const Attachment& current);
  bool send_grant(metadata::QueueUid uid, HolderId holder, const Grant& last, const Grant& next);
  bool send_request(metadata::QueueUid uid, HolderId holder, const LeaderRequest& request,
                    const OnReply& done);
  /// A FactsQuery travels as a subscription that gets one delivery, or is cancelled.
  void answer_query(const Delivery& delivery);
  void fail_query(HolderId holder, QueueError error);

 private:
  PeerRelease peer() const { return side_.link().peer_release(); }
  static bool pass_carried_notice(const Delivery& delivery, ConsumerSink& sink);
  void send_query(metadata::QueueUid uid, HolderId holder, const FactsQuery& query,
                  const OnReply& done);

  ClientSide& side_;
};

/// Serves a client's node of an earlier release.
class EarlierClient {
 public:
  explicit EarlierClient(HomeSide& side) : side_(side) {}

  static void adapt(ConsumerSpec& spec);
  QueueError adapt(QueueError error) const;
  /// Such a node cancels the consumers of a queue without replicas, so nothing is kept for them.
  void on_session_lost(ServedQueue& queue) const;
  /// Reads Op::attach, Op::attach_active or Op::attach_counted, from behind the term.
  static Attachment take_report(Op op, In& in);
  /// Reads Op::credit, Op::allow or Op::permit as the whole grant that results from it.
  std::pair<HolderId, Grant> take_grant(Op op, In& in) const;
  /// These two return false if the caller has to write the current form.
  bool write_notice(HolderId holder, std::string_view notice);
  bool write_role(HolderId holder, RoleNotice notice);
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
  PeerRelease peer() const { return side_.link_.peer_release(); }

  HomeSide& side_;
};

}  // namespace warren::broker::pipe
