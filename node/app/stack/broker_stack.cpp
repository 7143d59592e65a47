#include "node/app/stack/broker_stack.h"

#include <utility>

#include "node/broker/groups_owner.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/oversight/auto_delete.h"

namespace warren::server {

void BrokerStack::assemble(const Links& links, std::unique_ptr<queue_logs::QueueGroups> groups,
                           broker::BrokerOptions options, Millis outage_wait_ms) {
  store_ = &links.store;
  journal_ = std::make_unique<queue_logs::Journal>(links.turns, links.store, links.committer,
                                                   links.on_failure);
  journal_->on_progress([this] { broker_->check_flow(); });
  groups_ = std::move(groups);
  stores_ = std::make_unique<queue_logs::StoredQueues>(links.store, *journal_, groups_.get(),
                                                       links.pages);
  broker_ = std::make_unique<broker::Broker>(links.env, std::move(options));
  broker_->begin_boot();
  broker_->clients().rooms().requests().set_limit(outage_wait_ms);
}

void BrokerStack::dismantle() {
  stores_.reset();
  broker_.reset();
  groups_.reset();
  journal_.reset();
}

Result<void> BrokerStack::bring_up(replica::ReplicaNode& replica,
                                   const queue_logs::ConfirmOptions& confirms) {
  auto restored = stores_->restore([&] {
    groups_->start(replica, std::make_unique<broker::GroupsOwner>(*broker_), confirms);
    broker_->bring_up();
  });
  if (!restored) return restored;
  if (auto swept = journal_->sweep_retired(); !swept) return swept;
  // Removes the logs of queues that were deleted while this node was down, or just before it
  // crashed.
  auto retired = journal_->retire_others([this](storage::GroupUid uid) {
    const auto* def = broker_->catalogue().find_queue(uid);
    return uid >= replica::kMetadataGroup || broker_->queues().served().contains(uid) ||
           (def != nullptr && def->moves());
  });
  if (retired) store_->floors_loaded();
  return retired;
}

void BrokerStack::tick() {
  broker_->queues().relieve_memory();
  broker_->tick();
  broker::review_halted_auto_delete_queues(*broker_);
  groups_->reconcile();
  journal_->flush_lazy();
}

void BrokerStack::tick_members() {
  groups_->tick();
  broker_->pipes().tick();
  broker_->queues().tick_leaderships();
}

void BrokerStack::flush_lazy() {
  journal_->flush_lazy();
  groups_->flush_lazy();
}

}  // namespace warren::server
