#include "node/broker/alteration/alter_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/object_limits.h"
#include "node/queues/queue/alteration/redefinition.h"

namespace warren::broker {

namespace {

using AlterationDone = std::function<void(Result<AlterationPlan>)>;

Error altered_queue_is_gone() { return make_error(Errc::not_found, "the queue has been deleted"); }

/// The term that must end before the altered queue behaves as planned; 0 = none.
std::uint64_t term_outdated_by(const Broker& broker, const metadata::QueueDef& altered) {
  const metadata::QueueDef* present = broker.catalogue().find_queue(altered.uid);
  const bool is_served = present != nullptr && broker.queues().leader_of(altered.uid) != 0;
  return is_served && needs_new_term(*present, altered) ? broker.queues().term_of(altered.uid) : 0;
}

void answer_after_term(Broker& broker, std::uint64_t term, AlterationPlan plan,
                       const AlterationDone& done) {
  if (term == 0) return done(std::move(plan));
  const metadata::QueueUid uid = plan.result.uid;
  broker.new_term_waits.add(uid, term, [plan = std::move(plan), done](bool is_in_effect) mutable {
    if (!is_in_effect)
      plan.notes.emplace_back(
          "The new priorities, single active consumer or deduplication header are not in effect "
          "yet. The queue must first store its transient messages and send its dead letters.");
    done(std::move(plan));
  });
}

void carry_out_alteration(Broker& broker, AlterationPlan plan, bool is_dry_run, const Actor& actor,
                          AlterationDone done) {
  if (plan.verdict == AlterationPlan::Verdict::unchanged && is_cut_off_from_alterations(broker))
    return done(make_error(
        Errc::unavailable,
        "no_majority: this node cannot ask the cluster whether the queue has been altered"));
  if (plan.verdict != AlterationPlan::Verdict::allowed) return done(std::move(plan));
  const metadata::QueueDef& result = plan.result;
  std::vector<metadata::Command> commands{metadata::AlterQueue{
      result.uid, result.revision, result.type, result.arguments, *result.former}};
  if (auto allowed = check_limits(broker, commands); !allowed) return done(allowed.error());
  if (is_dry_run) return done(std::move(plan));
  const std::uint64_t term = term_outdated_by(broker, result);
  broker.apply_all(
      std::move(commands),
      [&broker, term, plan = std::move(plan), done = std::move(done)](const Result<void>& applied) {
        applied ? answer_after_term(broker, term, plan, done) : done(applied.error());
      },
      actor);
}

AlterationContext alteration_context(const Broker& broker, const metadata::QueueDef& queue,
                                     metadata::QueueDef altered, QueueOccupancy occupancy) {
  altered.uid = 0;  // The broker caches the policies of a queue under its uid.
  return {broker.catalogue(),
          broker.policies_for(queue),
          broker.policies_for(altered),
          broker.wall_ms(),
          occupancy,
          broker.options().consumer_timeout_ms};
}

/// Asks the queue's leader. The list of consumers is fetched only if `needs_acknowledgements`.
void ask_occupancy(const std::shared_ptr<QueueEndpoint>& endpoint, bool needs_acknowledgements,
                   std::function<void(Asked<QueueOccupancy>)> done) {
  endpoint->ask_stats([weak = std::weak_ptr(endpoint), needs_acknowledgements,
                       done = std::move(done)](const Asked<QueueStats>& stats) {
    const QueueOccupancy occupancy{stats.value.has_priorities, stats.value.consumers != 0,
                                   !stats.value.exclusive_consumer_tag.empty(), false,
                                   stats.value.ready + stats.value.unacked != 0};
    if (stats.error != QueueError::none || !needs_acknowledgements || !occupancy.has_consumers)
      return done({occupancy, stats.error});
    const auto queue = weak.lock();
    if (!queue) return done({occupancy, QueueError::home_down});
    queue->ask_consumers([occupancy, done](const Asked<std::vector<ConsumerInfo>>& consumers) {
      QueueOccupancy full = occupancy;
      full.has_auto_ack_consumer = std::ranges::any_of(consumers.value, [](const auto& consumer) {
        return consumer.spec.no_ack && !consumer.spec.exclusive;
      });
      done({full, consumers.error});
    });
  });
}

}  // namespace

/// A lease that has only just ended does not count, because a busy node soon gets the next one.
bool is_cut_off_from_alterations(Broker& broker) {
  const auto freshness = broker.env().freshness();
  return !freshness.is_current && (!freshness.is_worth_waiting || broker.env().lacks_majority());
}

void ask_occupancy(Broker& broker, metadata::QueueUid uid,
                   std::function<void(std::optional<QueueOccupancy>)> done) {
  const auto endpoint = broker.queues().endpoint(uid);
  if (!endpoint) return done(std::nullopt);
  ask_occupancy(endpoint, true, [done = std::move(done)](const Asked<QueueOccupancy>& answer) {
    done(answer.error == QueueError::none ? std::optional(answer.value) : std::nullopt);
  });
}

AlterationPlan plan_alteration(const Broker& broker, const metadata::QueueDef& queue,
                               const Alteration& request, QueueOccupancy occupancy) {
  return plan_alteration(
      queue, request,
      alteration_context(broker, queue, altered_definition(queue, request), occupancy));
}

AlterationReach reach_of_alteration(const Broker& broker, const metadata::QueueDef& queue,
                                    const Alteration& request) {
  const metadata::QueueDef altered = altered_definition(queue, request);
  const AlterationContext context = alteration_context(broker, queue, altered, {});
  const bool begins_route =
      effective_settings(altered, context.policies_after).dead_letter_exchange &&
      !effective_settings(queue, context.policies_before).dead_letter_exchange;
  const metadata::Risks kinds = kinds_of_risks(risks_of_alteration(queue, altered, context));
  return {begins_route || (kinds & metadata::risk::kRedirects) != 0,
          removes_copies({queue, context.policies_before}, {altered, context.policies_after})};
}

void alter_queue(Broker& broker, metadata::QueueUid uid, const Alteration& request,
                 const Actor& actor, AlterationDone done) {
  if (auto serves = check_primary(broker.catalogue()); !serves) return done(serves.error());
  const metadata::QueueDef* queue = broker.catalogue().find_queue(uid);
  const auto endpoint = broker.queues().endpoint(uid);
  if (queue == nullptr || !endpoint) return done(altered_queue_is_gone());
  AlterationPlan plan = plan_alteration(broker, *queue, request);
  if (plan.verdict == AlterationPlan::Verdict::refused ||
      !depends_on_occupancy(*queue, plan.result))
    return carry_out_alteration(broker, std::move(plan), request.dry_run, actor, std::move(done));
  // The plan keeps the revision against which the caller has checked the user's rights.
  auto go_on = [&broker, before = *queue, request, actor,
                done = std::move(done)](const Asked<QueueOccupancy>& occupancy) {
    if (occupancy.error == QueueError::gone) return done(altered_queue_is_gone());
    if (occupancy.error != QueueError::none)
      return done(
          make_error(Errc::unavailable,
                     fmt::format("queue '{}' in vhost '{}' has no leader, and was not altered",
                                 before.name, before.vhost)));
    const metadata::QueueDef* now = broker.catalogue().find_queue(before.uid);
    if (now == nullptr) return done(altered_queue_is_gone());
    AlterationPlan informed = plan_alteration(broker, *now, request, occupancy.value);
    informed.result.revision = before.revision;
    carry_out_alteration(broker, std::move(informed), request.dry_run, actor, done);
  };
  ask_occupancy(endpoint, depends_on_acknowledgements(*queue, plan.result), std::move(go_on));
}

}  // namespace warren::broker
