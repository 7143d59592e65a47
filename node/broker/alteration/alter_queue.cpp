#include "node/broker/alteration/alter_queue.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/broker.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/object_limits.h"
#include "node/queues/queue/alteration/redefinition.h"

namespace warren::broker {

namespace {

using AlterationDone = std::function<void(Result<AlterationPlan>)>;

Error altered_queue_is_gone() { return make_error(Errc::not_found, "the queue has been deleted"); }

/// A lease that has only just ended does not count, because a busy node soon gets the next one.
bool is_cut_off_from_alterations(Broker& broker) {
  const auto freshness = broker.env().freshness();
  return !freshness.is_current && (!freshness.is_worth_waiting || broker.env().lacks_majority());
}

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

}  // namespace

AlterationPlan plan_alteration(const Broker& broker, const metadata::QueueDef& queue,
                               const Alteration& request, QueueOccupancy occupancy) {
  metadata::QueueDef altered = altered_definition(queue, request);
  altered.uid = 0;  // The broker caches the policies of a queue under its uid.
  return plan_alteration(queue, request,
                         {broker.catalogue(), broker.policies_for(queue),
                          broker.policies_for(altered), broker.wall_ms(), occupancy});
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
  endpoint->ask_stats([&broker, before = *queue, request, actor,
                       done = std::move(done)](const Asked<QueueStats>& stats) {
    if (stats.error == QueueError::gone) return done(altered_queue_is_gone());
    if (stats.error != QueueError::none)
      return done(
          make_error(Errc::unavailable,
                     fmt::format("queue '{}' in vhost '{}' has no leader, and was not altered",
                                 before.name, before.vhost)));
    const metadata::QueueDef* now = broker.catalogue().find_queue(before.uid);
    if (now == nullptr) return done(altered_queue_is_gone());
    const QueueOccupancy occupancy{stats.value.has_priorities, stats.value.consumers != 0,
                                   !stats.value.exclusive_consumer_tag.empty()};
    AlterationPlan informed = plan_alteration(broker, *now, request, occupancy);
    informed.result.revision = before.revision;
    carry_out_alteration(broker, std::move(informed), request.dry_run, actor, done);
  });
}

}  // namespace warren::broker
