#include "node/clients/stranded_queue.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

/// Deletes the queue and restores the auto-delete exchanges that end with it. The client has
/// usually just declared those, and is about to bind the new queue to them.
std::vector<metadata::Command> deletion_that_keeps_exchanges(const metadata::Catalogue& catalogue,
                                                             const metadata::QueueDef& queue) {
  std::vector<metadata::Command> commands{metadata::DeleteQueues{{queue.uid}}};
  std::vector<metadata::BindingDef> bindings = catalogue.bindings_to(queue.vhost, queue.name, true);
  std::set<std::string> restored;
  for (std::size_t n = 0; n < bindings.size(); ++n) {
    const auto* source = catalogue.find_exchange(queue.vhost, bindings[n].source);
    if (source == nullptr || !source->auto_delete || !restored.insert(source->name).second)
      continue;
    commands.emplace_back(metadata::DeclareExchange{*source});
    for (auto& binding : catalogue.bindings_to(queue.vhost, source->name, false))
      bindings.push_back(std::move(binding));
  }
  for (auto& binding : bindings)
    if (!binding.to_queue) commands.emplace_back(metadata::Bind{std::move(binding)});
  return commands;
}

}  // namespace

const metadata::QueueDef* find_stranded_queue(Broker& broker, const metadata::QueueDef& wanted) {
  if (!wanted.auto_delete || wanted.durable) return nullptr;
  const auto* old = broker.catalogue().find_queue(wanted.vhost, wanted.name);
  if (old == nullptr || !old->auto_delete || old->durable || old->exclusive || old->moves())
    return nullptr;
  const auto queue = broker.queues().endpoint(old->uid);
  const bool is_down = queue && !queue->reachable() && broker.env().suspects(old->home);
  return is_down && !broker.env().lacks_majority() ? old : nullptr;
}

/// A command without effect is committed first. The deletion could otherwise wait for a majority,
/// and be applied when the queue is in use again.
void delete_stranded_queue(Broker& broker, const metadata::QueueDef& wanted,
                           std::function<void(Result<void>)> done) {
  broker.apply(metadata::DeleteQueues{},
               [&broker, wanted, done = std::move(done)](const Result<void>& majority) {
                 const auto* old = majority ? find_stranded_queue(broker, wanted) : nullptr;
                 if (old == nullptr) return done(majority);
                 broker.apply_all(deletion_that_keeps_exchanges(broker.catalogue(), *old), done);
               });
}

}  // namespace warren::broker
