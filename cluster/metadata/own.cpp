// Queues that one member manages alone. They are created, announced and kept without the Raft log.

#include "cluster/metadata/own.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "cluster/metadata/applier.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/remainder.h"
#include "cluster/metadata/sweep.h"

namespace warren::metadata {
namespace {

Error needs_agreement() {
  return make_error(Errc::unsupported, "all members of the cluster have to agree on this");
}

}  // namespace

bool needs_agreed_bindings(const ExchangeDef& source) {
  return source.auto_delete || ranks_bindings(source);
}

Result<void> Applier::own(const DeclareQueue& command) {
  const QueueDef& def = command.def;
  // The queue of a clean MQTT session is listed as durable, although it ends with its connection.
  const bool lasts = def.durable && !def.name.starts_with("mqtt-subscription-");
  if (!(def.exclusive || is_remainder(def)) || lasts || def.moves() || def.uid < kOwnUids)
    return needs_agreement();
  if (const QueueDef* there = c_.find_queue(def.vhost, def.name)) {
    if (there->uid == def.uid) return {};
    return make_error(Errc::already_exists,
                      fmt::format("queue '{}' in vhost '{}' exists", def.name, def.vhost));
  }
  DeclareQueue made = command;
  made.def.own = true;
  return (*this)(made);
}

Result<void> Applier::own(const Bind& command) {
  const ExchangeDef* source = c_.find_exchange(command.def.vhost, command.def.source);
  if (!is_own(c_, command.def) || (source != nullptr && needs_agreed_bindings(*source)))
    return needs_agreement();
  return bind(command);
}

Result<void> Applier::own(const Unbind& command) {
  return is_own(c_, command.def) ? unbind(command) : needs_agreement();
}

Result<void> Applier::own(const DeleteQueue& command) {
  const QueueDef* queue = c_.find_queue(command.vhost, command.name);
  if (queue == nullptr || !queue->own || (command.uid != 0 && queue->uid != command.uid))
    return needs_agreement();
  return delete_queue(*find_vhost(command.vhost), command);
}

Result<Applied> NodeLocalQueues::apply(const Command& command, Allowance allowance) {
  WARREN_ASSERT(!find_obstacle(c_, command));
  Applier applier(c_, std::move(allowance));
  const auto done = std::visit(
      [&](const auto& one) -> Result<void> {
        if constexpr (requires { applier.own(one); }) return applier.own(one);
        return needs_agreement();
      },
      command);
  if (!done) return done.error();
  Applied out = applier.take();
  out.rows.clear();
  return out;
}

NodeLocalQueues::Slice NodeLocalQueues::some_of(const Catalogue& catalogue, std::uint64_t home,
                                                QueueUid behind, std::size_t most) {
  constexpr std::size_t kVisitedMax = 512;
  const auto& queues = catalogue.queues_by_uid_;
  Slice slice{.last = behind};
  auto at = queues.upper_bound(std::max(behind, kOwnUids - 1));
  for (std::size_t n = 0; at != queues.end() && n < kVisitedMax && slice.uids.size() < most;
       ++at, ++n) {
    slice.last = at->first;
    if (at->second->own && at->second->home == home && !is_deleted(catalogue, at->second))
      slice.uids.push_back(at->first);
  }
  slice.is_end = at == queues.end();
  return slice;
}

std::vector<Command> NodeLocalQueues::commands_for(const Catalogue& catalogue,
                                                   const QueueDef& def) {
  std::vector<Command> out;
  out.emplace_back(DeclareQueue{def});
  for (BindingDef& binding : catalogue.bindings_to(def.vhost, def.name, true))
    out.emplace_back(Bind{std::move(binding)});
  return out;
}

std::vector<Command> NodeLocalQueues::of(const Catalogue& catalogue, std::uint64_t home) {
  std::vector<Command> out;
  for (auto at = catalogue.queues_by_uid_.lower_bound(kOwnUids);
       at != catalogue.queues_by_uid_.end(); ++at) {
    const QueueDef& def = at->second;
    if (!def.own || def.home != home || is_deleted(catalogue, def)) continue;
    for (Command& command : commands_for(catalogue, def)) out.push_back(std::move(command));
  }
  return out;
}

void NodeLocalQueues::set(QueueUid uid, bool own) {
  const auto at = c_.queues_by_uid_.find(uid);
  if (at == c_.queues_by_uid_.end() || is_deleted(c_, at->second)) return;
  const QueueDef& known = at->second;
  QueueDef& queue = c_.edit(c_.vhosts_.at(known.vhost).map_of(known).at(known.name));
  const QueueCountsByMember::Change change(c_.queue_shares_, queue);
  queue.own = own;
}

void NodeLocalQueues::keep(const Catalogue& before, std::uint64_t home) {
  for (Command& command : of(before, home))
    (void)apply(command);  // its vhost or exchange may be gone
}

}  // namespace warren::metadata
