#include "node/queues/pipe/remote_queue.h"

#include <utility>

#include "node/queues/pipe/backlog.h"
#include "node/queues/pipe/client_side.h"
#include "node/queues/pipe/deadline_question.h"

namespace warren::broker::pipe {

namespace {
template <class T, class Read>
ClientSide::Answer reading_answer(std::function<void(Asked<T>)> done, Read read) {
  return [done = std::move(done), read](QueueError error, In& in, const BlockRef&) {
    Asked<T> answer{T{}, error};
    if (error == QueueError::none) answer.value = read(in);
    if (error == QueueError::none && !in.ok()) answer = {T{}, QueueError::gone};
    done(std::move(answer));
  };
}
}  // namespace

bool RemoteQueue::reachable() const { return side_.reachable(); }

bool RemoteQueue::takes_publishes() const {
  return reachable() || absent_.confirms(lifespan_of(*def_));
}

void RemoteQueue::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  if (!deleted_) side_.publish(*def_, batch, records);
}

void RemoteQueue::subscribe(ConsumerSpec spec, ConsumerSink& sink,
                            std::function<void(QueueError)> done) {
  if (deleted_) return done(QueueError::gone);
  side_.subscribe(*def_, std::move(spec), sink, std::move(done));
}

void RemoteQueue::unsubscribe(HolderId holder, std::function<void()> done) {
  side_.unsubscribe(def_->uid, holder, std::move(done));
}

void RemoteQueue::resume(HolderId holder) { side_.resume(holder); }

void RemoteQueue::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  if (!deleted_) return side_.send_request(def_->uid, holder, request, done);
  if (done) done({QueueError::gone});
}

void RemoteQueue::settle(HolderId holder, std::span<const Position> positions, Settle how,
                         std::string_view headers) {
  if (!deleted_) side_.settle(def_->uid, holder, positions, how, headers);
}

void RemoteQueue::release(HolderId holder) {
  if (!deleted_) side_.release(def_->uid, holder);
}

void RemoteQueue::on_replaced() {
  if (!deleted_) side_.refuse(def_->uid);
  on_deleted();
}

void RemoteQueue::leave(bool drains) { side_.leave(def_->uid, drains); }

const Link& RemoteQueue::link() const { return side_.link(); }

void RemoteQueue::get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) {
  if (!deleted_) return side_.get(def_->uid, holder, no_ack, std::move(done));
  GetResult gone;
  gone.error = QueueError::gone;
  done(gone);
}

template <class T, class Read>
void RemoteQueue::ask(Question question, std::function<void(Asked<T>)> done, Read read) {
  if (deleted_) return done({T{}, QueueError::gone});
  side_.ask(def_->uid, question, reading_answer(std::move(done), read));
}

void RemoteQueue::purge(const PendingRequest& request,
                        std::function<void(Asked<std::uint64_t>)> done) {
  if (deleted_) return done({0, QueueError::gone});
  DeadlineQuestion(side_, def_->uid, Question::purge, request)
      .send(reading_answer(std::move(done), [](In& in) { return in.num(); }));
}

void RemoteQueue::ask_settled(std::function<void(Asked<bool>)> done) {
  ask<bool>(Question::settled, std::move(done), [](In&) { return true; });
}

void RemoteQueue::await_letters(std::function<void(Asked<bool>)> done) {
  if (!side_.link().open()) return done({true});
  ask<bool>(Question::letters_sent, std::move(done), [](In&) { return true; });
}

void RemoteQueue::ask_depth(std::function<void(Asked<QueueDepth>)> done) {
  ask<QueueDepth>(Question::depth, std::move(done), [](In& in) {
    const std::uint64_t ready = in.num();
    return QueueDepth{ready, in.num()};
  });
}

void RemoteQueue::ask_stats(std::function<void(Asked<QueueStats>)> done) {
  ask<QueueStats>(Question::stats, std::move(done), [](In& in) { return take_stats(in); });
}

void RemoteQueue::ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) {
  ask<std::vector<ConsumerInfo>>(Question::consumers, std::move(done),
                                 [](In& in) { return take_infos(in); });
}

void RemoteQueue::tell(Question question) {
  tell(question, [](QueueError) {});
}

void RemoteQueue::tell(Question question, std::function<void(QueueError)> done) {
  if (deleted_) return;
  side_.ask(def_->uid, question,
            [done = std::move(done)](QueueError error, In&, const BlockRef&) { done(error); });
}

void RemoteQueue::on_deleted() {
  if (std::exchange(deleted_, true)) return;
  side_.on_deleted(*def_);
}

}  // namespace warren::broker::pipe
