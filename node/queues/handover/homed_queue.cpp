#include "node/queues/handover/homed_queue.h"

#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

HomedQueue::HomedQueue(metadata::SharedQueueDef def, ProxyHost& host,
                       const std::shared_ptr<pipe::RemoteQueue>& remote)
    : QueueProxy(std::move(def), host), host_(host) {
  leader_ = def_->home;
  way_ = {remote, remote};
  attached_ = serving_ = true;
}

/// Only the end of the session separates this node from the queue's home.
void HomedQueue::lose_leader() {
  if (!serving_ || way_.remote->link().session() == session_) return;
  attached_ = serving_ = false;
  ++epoch_;
  lost_at_ = host_.steady_ms();
  consumers().on_leader_lost();
  host_.want_ticks(def_->uid);
}

void HomedQueue::on_session_changed() {
  if (deleted_ || check_session()) return;
  if (!way_.remote->reachable()) return consumers().answer_subscriptions(false);
  session_ = way_.remote->link().session();
  attached_ = serving_ = true;
  Attachment report{0, 0, {}};
  consumers().report(report);
  host_.attach(leader_, def_->uid, term_, std::move(report));
  consumers().on_served();
}

/// The next process may give the same positions to other messages.
void HomedQueue::on_process_ended() {
  if (deleted_ || check_session()) return;
  if (!def_->durable) consumers().flush_buffers();  // They are the only copies.
  consumers().abandon(QueueError::home_down);
}

bool HomedQueue::tick() {
  if (deleted_) return false;
  if (serving_) return consumers().tick();
  if (host_.steady_ms() - lost_at_ < host_.cancel_after_ms()) return true;
  consumers().cancel_all();
  return false;
}

void HomedQueue::on_deleted() {
  deleted_ = true;
  way_.remote->on_deleted();
  if (consumers_) consumers_->abandon(QueueError::gone);
}

void HomedQueue::on_replaced() {
  way_.remote->on_replaced();
  on_deleted();
}

QueueError HomedQueue::why_unusable() {
  if (deleted_) return QueueError::gone;
  return reachable() && check_session() ? QueueError::none : QueueError::home_down;
}

void HomedQueue::subscribe(ConsumerSpec spec, ConsumerSink& sink,
                           std::function<void(QueueError)> done) {
  if (const QueueError error = why_unusable(); error != QueueError::none) return done(error);
  consumers().add(std::move(spec), sink, std::move(done)).attach();
}

void HomedQueue::get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) {
  if (const QueueError error = why_unusable(); error != QueueError::none)
    return done({std::nullopt, 0, error});
  consumers().get(holder, no_ack, std::move(done));
}

void HomedQueue::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  if (std::holds_alternative<CancelNotice>(request))
    way_.remote->request(holder, request, done);
  else if (done)
    done({QueueError::unsupported});
}

}  // namespace warren::broker
