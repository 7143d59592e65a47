// A commit takes effect whole or not at all, and a committed job is finished for good.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

Micros first_delivery_at(const Evidence& evidence, QueueId queue, MessageId message) {
  const Deliveries deliveries = evidence.deliveries(queue, message);
  return deliveries.empty() ? kNever : deliveries.front()->at;
}

Micros first_result_at(const Evidence& evidence, const Commit& commit) {
  Micros first = kNever;
  for (const MessageId result : commit.results)
    for (QueueId queue = 0; queue < evidence.history.queues.size(); ++queue)
      first = std::min(first, first_delivery_at(evidence, queue, result));
  return first;
}

bool is_delivered_again(const Evidence& evidence, const Delivery& job) {
  return evidence.deliveries(job.queue, job.message).back() != &job;
}

/// Whether each result may have ended with its queue or in a purge before a worker saw it.
bool may_hide_its_results(const Evidence& evidence, const Commit& commit) {
  const auto may_be_emptied = [&](QueueId queue) {
    const auto removes_result = [&](const Request& request) {
      const bool is_restored = request.is_rescue && request.succeeded_at != kNever &&
                               evidence.is_calm({commit.sent_at, request.succeeded_at});
      return request.queue == queue && request.succeeded_at >= commit.sent_at && !is_restored &&
             (request.kind == Request::Kind::purge || request.kind == Request::Kind::delete_queue);
    };
    return evidence.may_be_absent(queue, evidence.in_flight(commit.sent_at)) ||
           std::ranges::any_of(evidence.history.requests, removes_result);
  };
  return std::ranges::all_of(commit.results, [&](MessageId result) {
    return std::ranges::all_of(evidence.history.messages[result].queues, may_be_emptied);
  });
}

/// A commit without an answer shows its effect by its results. If it has none, only the return of a
/// job shows anything.
Commit::Effect effect_of_commit(const Evidence& evidence, const Commit& commit) {
  using enum Commit::Effect;
  if (commit.succeeded_at != kNever) return whole;
  if (commit.is_refused()) return nothing;
  if (first_result_at(evidence, commit) != kNever) return whole;
  if (!commit.results.empty()) return may_hide_its_results(evidence, commit) ? unknown : nothing;
  const auto has_returned = [&evidence](std::size_t index) {
    const Delivery& job = evidence.history.deliveries[index];
    return job.is_final() && is_delivered_again(evidence, job) &&
           copies_sent(evidence, job.queue, job.message) == 1;
  };
  return std::ranges::any_of(commit.settled, has_returned) ? nothing : unknown;
}

/// The time by which all queues of its route had the result of a whole commit.
Micros result_stored_at(const Evidence& evidence, const Commit& commit, MessageId result) {
  if (commit.succeeded_at != kNever) return commit.succeeded_at;
  Micros stored_at = commit.sent_at;
  for (const QueueId queue : evidence.history.messages[result].queues)
    if (const Micros at = first_delivery_at(evidence, queue, result); at != kNever)
      stored_at = std::max(stored_at, at);
    else if (evidence.history.is_operated)
      stored_at = std::max(stored_at, evidence.in_flight(commit.sent_at).end);
  return stored_at;
}

void check_commit_effect(const Evidence& evidence, const Commit& commit, Verdict& verdict) {
  const History& history = evidence.history;
  const auto report = [&](const char* fact, const std::string& story) {
    verdict.violations.emplace(commit.is_refused() ? "refusal-changes-nothing" : "commit-is-whole",
                               fact + evidence.describe(commit) + story);
  };
  if (commit.effect == Commit::Effect::whole) {
    for (const MessageId result : commit.results)
      for (const QueueId queue : history.messages[result].queues)
        if (evidence.deliveries(queue, result).empty() &&
            !evidence.may_be_unlogged(queue, history.messages[result]))
          report("a result is missing:", evidence.describe(queue, result));
  } else if (commit.effect == Commit::Effect::nothing) {
    if (first_result_at(evidence, commit) != kNever) report("a result was stored:", "");
    for (const std::size_t index : commit.settled)
      if (const Delivery& job = history.deliveries[index];
          !is_delivered_again(evidence, job) &&
          !evidence.may_be_unlogged(job.queue, history.messages[job.message]))
        report("a job has not returned:", evidence.describe(job.queue, job.message));
  }
}

void check_committed_job(const Evidence& evidence, const Commit& commit, const Delivery& job,
                         Verdict& verdict) {
  std::vector<Micros> decisions;
  const Deliveries deliveries = evidence.deliveries(job.queue, job.message);
  for (const Delivery* each : deliveries) {
    if (!each->commit || !each->is_final()) continue;
    if (const Micros at = evidence.history.commits[*each->commit].decided_by; at != kNever)
      decisions.push_back(at);
  }
  const auto report = [&](const char* invariant) {
    verdict.violations.emplace(
        invariant, evidence.describe(commit) + evidence.describe(job.queue, job.message));
  };
  const std::size_t copies = copies_sent(evidence, job.queue, job.message);
  if (decisions.size() > copies) report("job-is-committed-once");
  const auto is_earlier = [last = deliveries.back()->at](Micros at) { return at < last; };
  if (static_cast<std::size_t>(std::ranges::count_if(decisions, is_earlier)) >= copies)
    report("committed-job-stays-gone");
}

/// Requires: the results still have the routes that their client gave them.
bool may_meet_full_queue(const Evidence& evidence, const Commit& commit) {
  return std::ranges::any_of(commit.results, [&](MessageId result) {
    return std::ranges::any_of(evidence.history.messages[result].queues, [&](QueueId queue) {
      return evidence.may_refuse(queue, {commit.sent_at, evidence.ended_at(commit)});
    });
  });
}

void check_commit_service(const Evidence& evidence, const Commit& commit, Verdict& verdict) {
  const Span wait{commit.sent_at, evidence.ended_at(commit)};
  // A fault at any time since a delivery may have taken that delivery from the worker.
  Span held = wait;
  for (const std::size_t index : commit.settled)
    held.begin = std::min(held.begin, evidence.history.deliveries[index].at);
  const bool has_failed = commit.is_refused()
                              ? !commit.may_meet_full_queue
                              : commit.failure.find("INTERNAL_ERROR") != std::string::npos;
  if ((has_failed && evidence.is_calm(held)) || evidence.longest_calm(wait) > kLongestWait)
    verdict.violations.emplace("calm-cluster-commits", evidence.describe(commit));
  if (commit.effect == Commit::Effect::nothing && commit.failure.empty() &&
      !commit.may_meet_full_queue && evidence.is_calm({held.begin, wait.end + kTransit}))
    verdict.violations.emplace("last-input-is-handled", evidence.describe(commit));
}

void resolve_commit(const Evidence& evidence, CommitId id, History& resolved) {
  Commit& commit = resolved.commits[id];
  commit.effect = effect_of_commit(evidence, commit);
  commit.may_meet_full_queue = may_meet_full_queue(evidence, commit);
  if (commit.effect == Commit::Effect::whole) {
    commit.decided_by = std::min(commit.succeeded_at, first_result_at(evidence, commit));
    for (const MessageId result : commit.results)
      resolved.messages[result].publishes.back().confirmed_at =
          result_stored_at(evidence, commit, result);
    return;
  }
  for (const MessageId result : commit.results) resolved.messages[result].queues.clear();
  for (const std::size_t index : commit.settled)
    if (Delivery& job = resolved.deliveries[index];
        commit.effect == Commit::Effect::nothing || !job.is_final())
      job.answer = Delivery::Answer::none;
}

}  // namespace

History with_commits_resolved(const History& recorded) {
  History resolved = recorded;
  if (recorded.commits.empty()) return resolved;
  const Evidence evidence(recorded);
  for (CommitId id = 0; id < recorded.commits.size(); ++id) resolve_commit(evidence, id, resolved);
  return resolved;
}

void check_commits(const Evidence& evidence, Verdict& verdict) {
  for (const Commit& commit : evidence.history.commits) {
    check_commit_effect(evidence, commit, verdict);
    check_commit_service(evidence, commit, verdict);
    if (commit.effect != Commit::Effect::whole) continue;
    for (const std::size_t index : commit.settled)
      if (const Delivery& job = evidence.history.deliveries[index]; job.is_final())
        check_committed_job(evidence, commit, job, verdict);
  }
}

}  // namespace warren::simulation::combined
