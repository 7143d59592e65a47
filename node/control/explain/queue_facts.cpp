#include "node/control/explain/queue_facts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/app/app.h"
#include "node/broker/client.h"
#include "node/broker/publish_holds.h"
#include "node/control/copies/admin_copies.h"
#include "node/queues/queue/queue.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace {

/// For a client of another node, only the deliveries that it holds are known here.
ConsumerFacts facts_of(const AdminCall& call, const broker::ConsumerInfo& info) {
  const auto& spec = info.spec;
  ConsumerFacts out{fmt::format("'{}' on {}", spec.tag, spec.channel_name), info.active,
                    spec.prefetch, info.unacked};
  const auto& sessions = call.broker().sessions();
  const auto found = sessions.find(spec.connection);
  const auto* group = call.app->group();
  const bool here =
      spec.node == 0 || (group != nullptr && raft::NodeId(spec.node) == group->self());
  if (!here || found == sessions.end()) return out;
  const broker::Client& session = *found->second;
  if (const std::string name = session.user_provided_name(); !name.empty())
    out.who = fmt::format("{} ({})", name, session.peer().peer_host);
  if (const auto unsent = session.info().output_bytes;
      unsent >= call.broker().options().output_bytes)
    out.unread_bytes = unsent;
  session.each_channel([&](const broker::ChannelInfo& channel_info) {
    if (session.channel_name(channel_info.number) != spec.channel_name) return;
    if (channel_info.unacked_since != 0 && info.unacked > 0)
      out.oldest_ms = call.node.loop().steady_ms() - channel_info.unacked_since;
    out.shares_prefetch =
        channel_info.global_prefetch != 0 && channel_info.unacked >= channel_info.global_prefetch;
  });
  return out;
}

std::vector<std::string> copies_behind(const AdminCall& call, const metadata::QueueDef& def) {
  std::vector<std::string> out;
  for (const auto& [node, lag] : copy_lags(call, def))
    if (lag > 0) out.push_back(fmt::format("the one on {} lacks {} entries", node, lag));
  return out;
}

/// The reason of the queue's hold with the connections that wait; "" if it is not held.
std::string hold_text(const broker::PublishHolds& holds, metadata::QueueUid queue) {
  std::string text = holds.reason(queue);
  if (text.empty()) return text;
  for (const auto& held : holds.list()) {
    if (held.queue->uid != queue) continue;
    const char* separator = "; waiting: ";
    for (const broker::HeldPublisher& publisher : held.publishers.named)
      text += fmt::format("{}user '{}' on {}", std::exchange(separator, ", "), publisher.user,
                          publisher.connection);
    if (held.publishers.count > held.publishers.named.size())
      text += fmt::format(" and {} more", held.publishers.count - held.publishers.named.size());
  }
  return text;
}

}  // namespace

std::vector<std::string> debt_notes(const AdminCall& call, metadata::QueueUid uid) {
  constexpr std::size_t kMostNotes = 10;
  const auto queue = call.broker().queues().queue(uid);
  const broker::Outbox* const outbox = queue ? broker::outbox_of(*queue) : nullptr;
  if (outbox == nullptr) return {};
  std::map<broker::TransferKind, std::vector<std::string_view>> ways;
  for (const broker::WayRow& way : broker::kTransferWays) ways[way.kind].push_back(way.plural);
  std::vector<std::string> notes;
  for (const auto& [kind, names] : ways)
    for (const auto& [target, count] : outbox->debts(kind))
      if (const auto* def = call.broker().catalogue().find_queue(target);
          def != nullptr && notes.size() < kMostNotes)
        notes.push_back(fmt::format("it keeps {} for queue '{}' in vhost '{}' ({})",
                                    count == 1 ? "1 message" : fmt::format("{} messages", count),
                                    def->name, def->vhost, fmt::join(names, ", ")));
  return notes;
}

QueueFacts facts_of(const AdminCall& call, const broker::ServedQueue& queue) {
  auto& broker = call.broker();
  const auto stats = queue.stats();
  QueueFacts out;
  out.state = stats.state;
  out.waiting_commits = stats.waiting_commits;
  if (broker.alarms().any()) out.alarm = broker.alarms().reason();
  out.hold = hold_text(broker.alarms().holds(), queue.def().uid);
  if (const auto plain =
          broker.queues().queue(queue.def().uid)) {  // a stream's messages are not a backlog
    out.ready = stats.ready;
    out.parking = stats.progress.parking;
    const auto& settings = plain->settings();
    out.pace = {settings.pace, stats.progress.limit, stats.unacked - plain->dead_letters()};
    out.dead_letters = settings.dead_letter_at_least_once ? plain->dead_letters() : 0;
    out.dead_letter_exchange = settings.dead_letter_exchange.value_or("");
    out.single_active = settings.single_active;
    if (const auto* former = plain->former_consumer()) out.former = *former;
    call.broker().queues().faults().guard(queue.def().uid, [&] {
      if (KeyFacts groups{.shows_keys = call.flag("shows_keys")};
          plain->browser().report_look_ahead(groups.look_ahead))
        out.groups = std::move(groups);
    });
  }
  for (const auto& consumer : queue.consumers()) {
    out.consumers.push_back(facts_of(call, consumer));
    if (consumer.spec.no_ack) out.pace.auto_ack_consumer = out.consumers.back().who;
  }
  out.now_ms = call.node.loop().wall_ms();
  out.behind = copies_behind(call, queue.def());
  if (!call.node.sampler) return out;  // rates need the sampler
  const NodeTotals& totals = call.node.sampler->totals();
  out.confirm_s = totals.commit_s;
  out.sync_s = totals.sync_s;
  if (const Track* track = call.node.sampler->queues().track(queue.def().uid)) {
    out.in = track->rate(QueueColumns::publish);
    out.out = track->rate(QueueColumns::deliver_get);
    out.died = track->rate(QueueColumns::died);
  }
  return out;
}

}  // namespace warren::server
