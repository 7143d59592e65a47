#include "node/queues/handover/queue_proxy.h"

#include <algorithm>
#include <utility>

#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

QueueProxy::QueueProxy(metadata::SharedQueueDef def, ProxyHost& host)
    : def_(std::move(def)), proxy_host_(host) {}

QueueProxy::~QueueProxy() = default;

ClientConsumers& QueueProxy::consumers() {
  if (consumers_) return *consumers_;
  consumers_ = std::make_unique<ClientConsumers>(*this);
  if (way_.remote) session_ = way_.remote->link().session();
  proxy_host_.note_consumed(*def_);
  return *consumers_;
}

std::uint64_t QueueProxy::waiting_consumer_count() const {
  if (serving_ || !consumers_) return 0;
  return std::ranges::count_if(consumers_->all(),
                               [](const auto& entry) { return entry.second.awaits_leader(); });
}

std::vector<ConsumerInfo> QueueProxy::waiting_consumers_after(HolderId& cursor,
                                                              std::size_t most) const {
  std::vector<ConsumerInfo> infos;
  if (serving_ || !consumers_) return infos;
  const auto& all = consumers_->all();
  for (auto at = all.upper_bound(cursor); at != all.end() && infos.size() < most; ++at) {
    cursor = at->first;
    if (at->second.awaits_leader())
      infos.push_back({at->second.spec(), false, "waiting_for_leader"});
  }
  return infos;
}

bool QueueProxy::check_session() {
  if (consumers_ && way_.remote && way_.remote->link().session() != session_) lose_leader();
  return serving_;
}

void QueueProxy::unsubscribe(HolderId holder, std::function<void()> done) {
  ClientConsumer* const consumer = consumers_ ? consumers_->find(holder) : nullptr;
  consumer != nullptr ? consumer->unsubscribe(std::move(done)) : done();
}

void QueueProxy::resume(HolderId holder) {
  if (ClientConsumer* consumer = consumers_ ? consumers_->find(holder) : nullptr)
    consumer->resume();
}

void QueueProxy::settle(HolderId holder, std::span<const Position> positions, Settle how,
                        std::string_view headers) {
  if (ClientConsumer* consumer = consumers_ && !deleted_ ? consumers_->find(holder) : nullptr)
    consumer->settle(positions, how, headers);
}

void QueueProxy::release(HolderId holder) {
  if (consumers_) return consumers_->release(holder);
  if (way_.queue) way_.queue->release(holder);  // It may have made a request.
}

void QueueProxy::dismiss_consumers() {
  if (consumers_) consumers_->dismiss_all();
}

void QueueProxy::pump() {
  if (consumers_ && !deleted_) consumers_->pump();
}

}  // namespace warren::broker
