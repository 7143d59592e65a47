#pragma once
// The endpoint of a queue that this node can lose touch with, because its leader may change or it
// lives on another node. Pure. Owner: the broker's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "node/queues/handover/interruptions.h"
#include "node/queues/pipe/pipes.h"

namespace warren::broker {

class ClientConsumers;

class ProxyHost : public PeerView {
 public:
  virtual Millis steady_ms() const = 0;
  /// Calls QueueProxy::tick() now and then, until it says that it has nothing left to wait for.
  virtual void want_ticks(metadata::QueueUid uid) = 0;
  /// Calls QueueProxy::pump() at this steady time, or in the next turn if that is 0.
  virtual void want_proxy_pump(metadata::QueueUid uid, Millis at) = 0;
  /// The queue has got its first consumer or get from this node.
  virtual void note_consumed(const metadata::QueueDef& def) = 0;
  virtual void attach(std::uint64_t leader, metadata::QueueUid uid, std::uint64_t term,
                      Attachment attachment) = 0;
  virtual Millis consumer_grace_ms(const metadata::QueueDef& def) const = 0;
  /// How long the consumers of a queue on a silent node stay.
  virtual Millis cancel_after_ms() const = 0;
  /// Counts the deliveries that wait on this node for their consumers.
  virtual MemoryAccount* delivery_account() = 0;
  virtual const Interruptions& interruptions() const = 0;
  virtual bool has_fair_delivery_limit() const = 0;
};

/// The way to a leader.
struct LeaderWay {
  std::shared_ptr<QueueEndpoint> queue;
  std::shared_ptr<pipe::RemoteQueue> remote;  ///< the pipe at its end; null when this node leads
};

/// Holds the contact with the leader, which a subclass keeps up, and the consumers that rely on it.
/// The home node of a queue without replicas counts as its leader, in term 0.
class QueueProxy : public QueueEndpoint {
 public:
  QueueProxy(metadata::SharedQueueDef def, ProxyHost& host);
  ~QueueProxy() override;

  const metadata::QueueDef& def() const override { return *def_; }
  const metadata::SharedQueueDef& kept_def() const { return def_; }
  /// The queue has been altered. References from def() become invalid.
  void redefine(const metadata::SharedQueueDef& def) { def_ = def; }
  void unsubscribe(HolderId holder, std::function<void()> done) override;
  void resume(HolderId holder) override;
  void settle(HolderId holder, std::span<const Position> positions, Settle how,
              std::string_view headers = {}) override;
  void release(HolderId holder) override;

  /// Returns false if there is nothing to wait for.
  virtual bool tick() = 0;
  void pump();
  /// Ends the subscriptions as a deletion does, although the leader goes on.
  void dismiss_consumers();
  /// The leader of `term` has failed, and no other copy can take over. Clients get errors at once.
  virtual void on_out_of_service(std::uint64_t /*term*/) { is_out_of_service_ = true; }
  /// A leader may serve the queue again.
  virtual void on_back_in_service() { is_out_of_service_ = false; }

  /// The consumers of this node's clients while no leader serves them, and so none lists them.
  std::uint64_t waiting_consumer_count() const;
  /// Returns up to `most` of those consumers, and advances `cursor`, which begins at 0.
  std::vector<ConsumerInfo> waiting_consumers_after(HolderId& cursor, std::size_t most) const;

  /// The newest term of a replicated queue that this node has heard of; 0 = none.
  std::uint64_t term() const { return term_; }

 protected:
  /// The leader's node, its session or its term has ended.
  virtual void lose_leader() = 0;
  /// Loses a leader whose session has ended unnoticed. Returns whether a leader serves.
  bool check_session();
  ClientConsumers& consumers();

  metadata::SharedQueueDef def_;
  std::uint64_t leader_{0}, term_{0};
  std::uint64_t session_{0};  ///< of the pipe, when the leader was last told of this node's clients
  std::uint64_t epoch_{0};  ///< grows with each leader won or lost, whose late answers are ignored
  LeaderWay way_;
  std::unique_ptr<ClientConsumers> consumers_;  ///< null until the first consumer or get
  bool attached_{false};  ///< the leader has heard, or will hear, of this node's clients
  bool serving_{false};   ///< it also takes what this node sends
  bool deleted_{false};
  bool is_out_of_service_{false};

 private:
  friend class ClientConsumer;
  friend class ClientConsumers;

  ProxyHost& proxy_host_;
};

}  // namespace warren::broker
