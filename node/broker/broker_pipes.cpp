// The broker's side of the pipes: queues, replies and alarms of other nodes.

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

namespace {

/// Who declared the queue is as good as any other node that has a copy: only those that are away are to blame.
std::string no_leader_text(const metadata::QueueDef& def, const BrokerEnv& env, std::uint64_t self) {
  std::string away;
  for (const std::uint64_t member : def.replicas)
    if (const std::string name = env.member_name(member); member != self && !name.empty() && env.suspects(member))
      away += (away.empty() ? "'" : ", '") + name + "'";
  const std::string text = "queue '" + def.name + "' in vhost '" + def.vhost + "' has no leader: ";
  return text + (away.empty() ? "too few of its copies are online; see 'rabbitmqctl explain queue'"
                              : "these of its nodes are down or inaccessible: " + away);
}

}  // namespace

std::string Broker::home_down_text(const metadata::QueueDef& def) const {
  if (queues_.faults().is_out_of_service(def.uid))
    return "queue '" + def.name + "' in vhost '" + def.vhost +
           "' is out of service after an internal fault; see 'rabbitmqctl explain queue'";
  const auto* known = catalogue().find_queue(def.uid);  // its copies change while it lives
  if (def.moves()) return no_leader_text(known == nullptr ? def : *known, env_, options_.self);
  std::string node = env_.member_name(def.home);
  if (node.empty()) node = "unknown";
  return "home node '" + node + "' of " + (def.durable ? "durable " : "") + "queue '" + def.name +
         "' in vhost '" + def.vhost + "' is down or inaccessible";
}

void Broker::want_pipe_turn() {
  if (turn_.pipes_due) return;
  turn_.pipes_due = true;
  env_.want_turn();
}

void Broker::deliver_reply(std::string_view token, MessageView message, const BlockRef& block) {
  if (ReplySink* requester = replies_.find(token)) requester->deliver_reply(message, block);
}

bool Broker::on_usage(pipe::MemberId member, std::string_view report) {
  return clients_.quotas().usage().receive(member, report);
}

void Broker::count_debts(std::string_view removal, std::function<void(std::uint64_t)> done) {
  const auto command = metadata::decode_command(removal);
  if (!command || queue_deleter_.notices().note(*command)) return done(0);
  queue_deleter_.inquiries().answer(*command, [done = std::move(done)](DebtCount count) { done(count.encode()); });
}

pipe::DeliveryLimits Broker::delivery_limits() const {
  constexpr std::uint64_t kLinkLeast = 2 << 20;
  const std::uint64_t link = memory_share(MemoryUse::deliveries, memory_.budget()) / 8;
  const DeliveryRoom& room = clients_.rooms().deliveries();
  return {link >= pipe::PipeOptions().link_window ? 0 : std::max(link, kLinkLeast),
          room.is_restricted() ? room.allowance() : 0};
}

void Broker::window_opened() {
  check_flow();
  flow_.release_publishers();
}

void Broker::leader_changed(const metadata::QueueDef& def, const FormerLeader& former, std::uint64_t to, std::uint64_t term) {
  Failover failover{env_.wall_ms(), def.vhost, def.name, env_.member_name(former.member), env_.member_name(to), former.cause,
                    former.pause_ms, term};
  if (to != options_.self) return failovers_.saw(failover);
  failover.to = options_.node_name;
  failovers_.add(failover);
  totals.queue_events.note_takeover(failover);
}

std::string Broker::name_of(pipe::MemberId member) {
  std::string name = env_.member_name(member);
  return name.empty() ? std::to_string(member) : name;
}

void Broker::node_alarms(const std::string& node, const std::vector<std::string>& resources) {
  if (node == options_.node_name) return;
  bool changed = false;
  for (const auto& [of, resource] : alarms_.list())
    if (of == node && std::find(resources.begin(), resources.end(), resource) == resources.end())
      changed |= alarms_.set(node, resource, false);
  for (const auto& resource : resources)
    if (resource == "memory" || resource == "disk") changed |= alarms_.set(node, resource, true);
  if (changed) alarms_changed();
}

void Broker::tell_alarms() {
  std::vector<std::string> own;
  for (const auto& [node, resource] : alarms_.list())
    if (node == options_.node_name) own.push_back(resource);
  pipes_.set_alarms(options_.node_name, std::move(own));
}

}  // namespace warren::broker
