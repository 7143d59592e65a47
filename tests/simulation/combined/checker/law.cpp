// The law: a confirmed message leaves the broker only for a reason that its owner chose, and
// arrives once on each way between replicated queues.
#include <algorithm>
#include <set>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// The queues that the broker can carry a message to. The first one is where it has entered.
using Places = std::vector<QueueId>;

/// A message has one branch, and a second one if its dead letter has two targets.
std::vector<Places> branches_of(const History& history, QueueId entry, const Message& message) {
  Places places{entry};
  for (std::size_t n = 0; n < places.size(); ++n) {
    const Queue& queue = history.queues[places[n]];
    for (const std::optional<QueueId> next :
         {queue.dead_letter_queue, queue.shovelled_to, queue.moved_to})
      if (next) places.push_back(*next);
  }
  const auto second = history.queues[entry].letter_queue_of_even_keys;
  if (!second || message.key % 2 != 0) return {places};
  return {places, Places{entry, *second}};
}

bool is_finished_in(const Evidence& evidence, const Places& places, MessageId id) {
  return std::ranges::any_of(places, [&](QueueId queue) {
    return was_taken_by_operator(evidence, queue, id) ||
           std::ranges::count(evidence.deliveries(queue, id), Delivery::Answer::acknowledged,
                              &Delivery::answer) != 0;
  });
}

/// A time during which a message can have become a dead letter and been routed.
struct Death {
  Span span;
  const Delivery* rejection{nullptr};
};

std::vector<Death> deaths_in(const Evidence& evidence, QueueId source, MessageId id) {
  const Message& message = evidence.history.messages[id];
  std::vector<Death> deaths;
  for (const Delivery* delivery : evidence.deliveries(source, id))
    if (delivery->answer == Delivery::Answer::rejected)
      deaths.push_back(
          {{delivery->answered_at, evidence.done_by(source, evidence.settled_at(*delivery))},
           delivery});
  if (evidence.history.is_operated && evidence.may_drop(source, {}))
    deaths.push_back({{message.sent_at() + kTimeToLive - kClientLatency,
                       evidence.done_by(source, evidence.arrival_of(message).end + kTimeToLive)}});
  return deaths;
}

/// A dead letter is routed as the bindings were at its death. A channel's requests keep their
/// order.
bool lacks_route(const Evidence& evidence, QueueId target, const Death& death) {
  const auto removes_route = [&](const Request& request) {
    const auto effect = evidence.effect_of(request);
    if (request.kind != Request::Kind::delete_exchange || request.queue != target || !effect)
      return false;
    if (death.rejection != nullptr && death.rejection->connection == request.connection &&
        death.span.begin <= request.sent_at && evidence.is_calm({death.rejection->at, effect->end}))
      return false;
    return death.span.overlaps({effect->begin, evidence.declared_again_at(target, effect->end)});
  };
  return evidence.may_be_absent(target, death.span) ||
         std::ranges::any_of(evidence.history.requests, removes_route);
}

/// The earliest time at which the message can have been in the queue.
Micros entered_at(const Evidence& evidence, const Places& places, QueueId queue, MessageId id) {
  const auto source = queue == places.front() ? std::nullopt : evidence.dead_letter_source(queue);
  if (!source) return evidence.arrival_of(evidence.history.messages[id]).begin;
  Micros first = kNever;
  for (const Death& death : deaths_in(evidence, *source, id))
    first = std::min(first, death.span.begin);
  return first;
}

Reason lost_on_its_way(const Evidence& evidence, const Places& places, MessageId id) {
  if (const Reason reason = reason_for_loss(evidence, places.front(), id)) return reason;
  if (!evidence.history.is_operated) return nullptr;
  if (evidence.history.queues[places.front()].is_federated &&
      evidence.may_be_absent(places.front(), {evidence.history.messages[id].sent_at(), kNever}))
    return "without a binding when its federation link forwarded it";
  for (const QueueId queue : places)
    if (const auto source = evidence.dead_letter_source(queue))
      for (const Death& death : deaths_in(evidence, *source, id))
        if (lacks_route(evidence, queue, death)) return "dead letter without a binding";
  return nullptr;
}

/// A purge, a deletion or a limit. It explains no more losses than the broker has counted for it.
struct Exit {
  Reason reason;
  const char* invariant;  ///< broken by a loss for which it has no room
  std::size_t room;
  std::vector<std::size_t> taken{};  ///< the indexes of losses
};

/// Gives each missing message an exit, if the counts allow that in any way.
class ExitAccounts {
 public:
  explicit ExitAccounts(const Evidence& evidence) : evidence_(evidence) {}

  void charge(const Places& places, MessageId id, Verdict& verdict) {
    const std::vector<Exit*> exits = losses_.emplace_back(exits_of(places, id));
    if (std::set<const Exit*> tried; assign(losses_.size() - 1, tried)) return;
    std::string story;
    for (const Exit* exit : exits)
      story += fmt::format("\n  '{}' explains only {} messages", exit->reason, exit->room);
    for (const QueueId queue : places) story += evidence_.describe(queue, id);
    verdict.violations.emplace(exits.empty() ? "loss-has-a-reason" : exits.back()->invariant,
                               story);
  }

  void add_reasons(Verdict& verdict) const {
    for (const auto& [cause, exit] : exits_)
      if (!exit.taken.empty())
        verdict.reasons[std::string("lost: ") + exit.reason] += exit.taken.size();
  }

 private:
  /// Makes room by moving earlier losses to their other exits.
  bool assign(std::size_t loss, std::set<const Exit*>& tried) {
    for (Exit* exit : losses_[loss]) {
      if (!tried.insert(exit).second) continue;
      if (exit->taken.size() < exit->room) {
        exit->taken.push_back(loss);
        return true;
      }
      for (std::size_t& other : exit->taken)
        if (assign(other, tried)) {
          other = loss;
          return true;
        }
    }
    return false;
  }

  std::vector<Exit*> exits_of(const Places& places, MessageId id) {
    const History& history = evidence_.history;
    std::vector<Exit*> found;
    const auto add = [&](std::size_t cause, const Exit& exit) {
      found.push_back(&exits_.try_emplace(cause, exit).first->second);
    };
    for (const QueueId queue : places) {
      const Micros entered = entered_at(evidence_, places, queue, id);
      if (!history.queues[queue].dead_letter_queue && evidence_.may_drop(queue, {entered, kNever}))
        add(history.requests.size() + queue,
            {"dropped by a limit", "counters-agree", counted(queue, &Account::discarded)});
      for (std::size_t n = 0; n < history.requests.size(); ++n) {
        const Request& request = history.requests[n];
        const auto effect = request.queue == queue ? evidence_.effect_of(request) : std::nullopt;
        if (!effect || effect->end < entered) continue;
        if (request.kind == Request::Kind::purge && may_be_ready(queue, id, effect->end))
          add(n,
              {"purged", "purge-acts-once",
               request.succeeded_at != kNever ? request.count : counted(queue, &Account::purged)});
        if (request.kind == Request::Kind::delete_queue && may_be_held(queue, id, *effect))
          add(n, {"deleted with its queue", "deletion-counts-its-messages",
                  room_of_deletion(request, *effect)});
      }
    }
    return found;
  }

  bool may_be_ready(QueueId queue, MessageId id, Micros time) const {
    const Deliveries deliveries = evidence_.deliveries(queue, id);
    return deliveries.empty() || evidence_.reason_for_return(*deliveries.back(), time) != nullptr ||
           (evidence_.history.is_operated && evidence_.history.messages[id].publishes.size() > 1);
  }

  bool may_be_held(QueueId queue, MessageId id, Span span) const {
    if (!evidence_.history.is_operated) return false;
    if (may_be_ready(queue, id, span.end)) return true;
    const Delivery& last = *evidence_.deliveries(queue, id).back();
    return evidence_.in_flight(evidence_.settled_at(last)).end >= span.begin;
  }

  std::size_t counted(QueueId queue, std::uint64_t Account::*counter) const {
    return evidence_.history.is_operated ? evidence_.counted(queue, counter) : SIZE_MAX;
  }

  /// The answer counts only the ready messages, and none of a queue that does not answer.
  std::size_t room_of_deletion(const Request& request, Span effect) const {
    if (request.is_wholesale) return SIZE_MAX;
    const bool is_counted = request.succeeded_at != kNever && evidence_.is_calm(effect);
    if (const Outage* outage = evidence_.outage_during(request.queue, effect);
        outage != nullptr && !request.if_empty)
      return request.is_rescue && is_counted && evidence_.is_calm({outage->span.begin, effect.end})
                 ? 0
                 : SIZE_MAX;
    if (!is_counted && !request.if_empty) return SIZE_MAX;
    return request.count + evidence_.most_unacknowledged(request.queue, effect);
  }

  const Evidence& evidence_;
  std::map<std::size_t, Exit> exits_;  ///< by the index of a request, and then by queue
  std::vector<std::vector<Exit*>> losses_;
};

/// Whether the message may be on its way again at `time`, although a worker has received it.
Reason reason_to_go_on(const Evidence& evidence, const Places& places, const Delivery& delivery,
                       Micros time) {
  const History& history = evidence.history;
  if (delivery.answer == Delivery::Answer::rejected) return "rejected";
  if (const Reason reason = evidence.reason_for_return(delivery, time)) return reason;
  if (delivery.queue != places.front() || history.messages[delivery.message].delay != 0)
    if (evidence.may_be_absent(delivery.queue, {delivery.at, time}) &&
        !evidence.is_calm({history.messages[delivery.message].sent_at(), time}))
      return "its target was declared anew in a fault";
  if (const Span since{history.messages[delivery.message].sent_at(), time};
      history.queues[delivery.queue].has_foreign_upstream &&
      (!evidence.is_calm(since) || std::ranges::any_of(history.link_starts, [since](Micros at) {
        return since.contains({at, at});
      })))
    return "forwarded again by a federation link";
  return nullptr;
}

/// Each delivery needs a copy that a client or a restore has made, or continues an earlier one.
void check_single_arrival(const Evidence& evidence, const Places& places, MessageId id,
                          Verdict& verdict) {
  std::size_t copies = evidence.history.messages[id].publishes.size();
  Deliveries all, earlier;
  for (const QueueId queue : places) {
    std::ranges::copy(evidence.deliveries(queue, id), std::back_inserter(all));
    for (const Backup& backup : evidence.history.backups)
      if (backup.is_restored && backup.queue == queue) copies += backup.messages.count(id);
  }
  std::ranges::stable_sort(all, {}, &Delivery::at);
  for (const Delivery* delivery : all) {
    const auto continued = std::ranges::find_if(earlier, [&](const Delivery* each) {
      return reason_to_go_on(evidence, places, *each, delivery->at) != nullptr;
    });
    if (continued != earlier.end()) {
      earlier.erase(continued);
    } else if (copies-- == 0) {
      std::string story;
      for (const QueueId queue : places) story += evidence.describe(queue, id);
      verdict.violations.emplace("transfer-is-stored-once", story);
      return;
    }
    earlier.push_back(delivery);
  }
}

/// A calm cluster refuses a publish only for the limit, which makes a dead letter of each.
void check_refused_publishes(const Evidence& evidence, QueueId queue, MessageId id,
                             Verdict& verdict) {
  const Queue& source = evidence.history.queues[queue];
  if (!source.sheds_refused || !source.dead_letter_queue) return;
  const auto is_shed = [&evidence](const Publish& publish) {
    return publish.refused_at != kNever && evidence.is_calm({publish.sent_at, publish.refused_at});
  };
  if (std::ssize(evidence.deliveries(*source.dead_letter_queue, id)) <
      std::ranges::count_if(evidence.history.messages[id].publishes, is_shed))
    verdict.violations.emplace("loss-has-a-reason",
                               evidence.describe(*source.dead_letter_queue, id));
}

void follow_message(const Evidence& evidence, const std::vector<QueueId>& choice, MessageId id,
                    ExitAccounts& exits, Verdict& verdict) {
  const Message& message = evidence.history.messages[id];
  check_refused_publishes(evidence, choice.front(), id, verdict);
  std::vector<Places> branches = branches_of(evidence.history, choice.front(), message);
  for (const Places& branch : branches) {
    if (evidence.history.is_operated) check_single_arrival(evidence, branch, id, verdict);
    // Of the queues among which an exchange chooses, only the first may be purged.
    std::vector<Places> options{branch};
    for (std::size_t n = 1; n < choice.size(); ++n)
      options.push_back(branches_of(evidence.history, choice[n], message).front());
    const auto is_finished = [&](const Places& each) { return is_finished_in(evidence, each, id); };
    if (std::ranges::any_of(options, is_finished)) continue;
    Reason reason = nullptr;
    for (const Places& option : options)
      if (reason == nullptr) reason = lost_on_its_way(evidence, option, id);
    for (std::size_t n = 1; n < choice.size() && reason == nullptr; ++n)
      if (options[n].size() == 1 &&
          evidence.may_drop(choice[n], {evidence.arrival_of(message).begin, kNever}))
        reason = "dropped by a limit";
    if (reason != nullptr)
      ++verdict.reasons[std::string("lost: ") + reason];
    else
      exits.charge(branch, id, verdict);
  }
}

}  // namespace

bool is_finished(const Evidence& evidence, QueueId queue, MessageId id) {
  return is_finished_in(
      evidence, branches_of(evidence.history, queue, evidence.history.messages[id]).front(), id);
}

void check_law(const Evidence& evidence, Verdict& verdict) {
  ExitAccounts exits(evidence);
  for (MessageId id = 0; id < evidence.history.messages.size(); ++id) {
    const Message& message = evidence.history.messages[id];
    if (message.goes_to_one_queue)
      follow_message(evidence, message.queues, id, exits, verdict);
    else
      for (const QueueId queue : message.queues)
        follow_message(evidence, {queue}, id, exits, verdict);
  }
  exits.add_reasons(verdict);
}

}  // namespace warren::simulation::combined
