#pragma once
// A queue without replicas that lives on another node. Publishes and requests go straight to the
// pipe. Consumers outlast the pipe's sessions for as long as that node's process may be running.

#include <memory>
#include <utility>

#include "node/queues/handover/queue_proxy.h"

namespace warren::broker {

class HomedQueue final : public QueueProxy {
 public:
  HomedQueue(metadata::SharedQueueDef def, ProxyHost& host,
             const std::shared_ptr<pipe::RemoteQueue>& remote);

  // See pipe::LocalQueues for these two, and pipe::RemoteQueue for the next.
  void on_session_changed();
  void on_process_ended();
  void on_deleted();
  void on_replaced();
  bool tick() override;

  void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  bool reachable() const override { return !is_out_of_service_ && way_.remote->reachable(); }
  bool takes_publishes() const override {
    return !is_out_of_service_ && way_.remote->takes_publishes();
  }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override {
    way_.remote->publish(batch, records);
  }
  void purge(const PendingRequest& request,
             std::function<void(Asked<std::uint64_t>)> done) override {
    way_.remote->purge(request, std::move(done));
  }
  void ask_settled(std::function<void(Asked<bool>)> done) override {
    way_.remote->ask_settled(std::move(done));
  }
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override {
    way_.remote->ask_depth(std::move(done));
  }
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override {
    way_.remote->ask_stats(std::move(done));
  }
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override {
    way_.remote->ask_consumers(std::move(done));
  }
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  void touched() override { way_.remote->touched(); }
  void set_paused(bool paused) override { way_.remote->set_paused(paused); }

 private:
  void lose_leader() override;
  QueueError why_unusable();

  ProxyHost& host_;
  Millis lost_at_{0};
};

}  // namespace warren::broker
