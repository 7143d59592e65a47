#pragma once
// One exchange between a migration and the leader of a stream that follows the old broker. The
// migration sends steps, and gets the stream's state and its first outgoing messages.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/queues/contents/contents_jobs.h"
#include "node/queues/stream/follow_exchange.h"

namespace warren::broker {

class StreamFollower;
class StreamIndex;

/// Owner: the queue's thread.
class FollowJob {
 public:
  FollowJob(ContentsHost host, metadata::QueueUid uid, FollowRequest request)
      : host_(std::move(host)), uid_(uid), request_(std::move(request)) {}

  /// Errors: those of StreamFollower::take; exhausted (there are messages, but no `may_add`).
  Result<ContentsStep> step(bool may_add);
  /// Requires: step() has returned `done`.
  const FollowAnswer& answer() const { return answer_; }

 private:
  Result<ContentsStep> take_steps(StreamFollower& follower, bool may_add);
  void describe(const StreamIndex& index);
  Result<ContentsStep> read_outgoing(const std::shared_ptr<const StreamIndex>& index);

  const ContentsHost host_;
  const metadata::QueueUid uid_;
  const FollowRequest request_;
  std::optional<std::weak_ptr<ServedQueue>> queue_;
  std::size_t taken_{0}, read_bytes_{0};
  LogIndex logged_{0}, read_entry_{0};
  bool is_described_{false};
  FollowState::Positions unread_;
  FollowAnswer answer_;
};

}  // namespace warren::broker
