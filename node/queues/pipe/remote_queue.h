#pragma once
// The endpoint of a queue that another node serves. The client side of the pipe is only declared
// here, so that an edit of it does not recompile the protocols. Pure. Owner: the broker's thread.

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/metadata/shared_queue_def.h"
#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"

namespace warren::broker::pipe {

class Backlog;
class ClientSide;

/// The way to a queue on another node. A QueueProxy stands between it and the channels.
class RemoteQueue final : public QueueEndpoint {
 public:
  RemoteQueue(metadata::SharedQueueDef def, ClientSide& side, const Backlog& absent)
      : def_(std::move(def)), side_(side), absent_(absent) {}

  const metadata::QueueDef& def() const override { return *def_; }
  bool reachable() const override;
  /// Some publishes are confirmed although the queue's node has been given up.
  bool takes_publishes() const override;
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override;
  void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done) override;
  void unsubscribe(HolderId holder, std::function<void()> done) override;
  void resume(HolderId holder) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  void settle(HolderId holder, std::span<const Position> positions, Settle how,
              std::string_view headers = {}) override;
  void release(HolderId holder) override;
  void purge(const PendingRequest& request,
             std::function<void(Asked<std::uint64_t>)> done) override;
  void ask_settled(std::function<void(Asked<bool>)> done) override;
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override;
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override;
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override;
  /// Asks Question::letters_sent. Without a session, it is answered at once.
  /// `done` may outlive this object.
  void await_letters(std::function<void(Asked<bool>)> done);
  void touched() override { tell(Question::touched); }
  /// The same; `done` hears whether the queue did.
  void touch(std::function<void(QueueError)> done) { tell(Question::touched, std::move(done)); }
  void set_paused(bool paused) override { tell(paused ? Question::pause : Question::resume); }

  /// The queue is deleted: what waits is answered; every later call is a no-op that answers at
  /// once.
  void on_deleted();
  /// The queue has another way from now on. Consumers are cancelled, what waits is refused.
  void on_replaced();
  /// Of a queue with several copies: see ClientSide.
  void leave(bool drains = false);
  const Link& link() const;

 private:
  template <class T, class Read>
  void ask(Question question, std::function<void(Asked<T>)> done, Read read);
  void tell(Question question);
  void tell(Question question, std::function<void(QueueError)> done);

  const metadata::SharedQueueDef def_;
  ClientSide& side_;
  const Backlog& absent_;
  bool deleted_{false};
};

}  // namespace warren::broker::pipe
