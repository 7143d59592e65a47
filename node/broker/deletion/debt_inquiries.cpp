#include "node/broker/deletion/debt_inquiries.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/bound.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/route_losses.h"
#include "node/broker/deletion/route_sources.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/routing/federation_upstream.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

constexpr Bound<std::size_t> kDebtorsPerSlice{"visited debtors", 256, 1};
constexpr WorkUnits kDebtorVisitCost = kMicrosecondOfWork;
/// A node that cannot hear this one may not be suspected.
constexpr Millis kPingPatienceMs = 3'000;
/// The shipped value outlasts an election.
constexpr Bound<Millis> kSourcePatienceMs{"patience with a silent source", 10'000, 1'000};
/// With more queues that lack a leader, one of them is assumed to be a source.
constexpr Bound<std::size_t> kLeaderlessVisitsMax{"visited leaderless queues", 1'024, 16};

/// Debtors come and go with single messages, so only whole blocks of them are charged.
void charge_debtors(Broker& broker, MemoryCharge& charge, std::size_t debtors) {
  constexpr std::size_t kDebtorBytes = 48, kDebtorsPerBlock = 256;
  charge.set(broker.memory().account(MemoryUse::connections),
             (debtors - debtors % kDebtorsPerBlock) * kDebtorBytes);
}

/// The routes that a command removes.
struct RemovedRoutes {
  std::string vhost;
  std::optional<std::string> destination{};  ///< A policy may change the route of any queue.
  metadata::QueueUid queue{0};               ///< 0 = the destination is an exchange
  std::optional<ExchangeNames> sources{};    ///< found when they are first needed
  std::unique_ptr<RouteLosses> losses{};

  bool may_carry_from(const Broker& broker, const std::string& exchange) {
    if (!sources) sources = exchanges_leading_to(broker, vhost, *destination, queue != 0);
    return enters_any_of(broker, vhost, exchange, *sources);
  }

  bool may_carry_letters_of(const Broker& broker, const metadata::QueueDef& source,
                            const QueueSettings& settings) {
    const auto& exchange = settings.dead_letter_exchange;
    if (!exchange || source.vhost != vhost) return false;
    if (!destination) return true;
    if (!exchange->empty()) return may_carry_from(broker, *exchange);
    return queue != 0 && settings.dead_letter_routing_key.value_or(*destination) == *destination;
  }

  /// The share of one source in the answer. Stuck letters have unknown targets.
  std::uint64_t count_in(Broker& broker, metadata::QueueUid uid, bool may_carry) const {
    const std::uint64_t stuck = may_carry ? broker.queue_deleter().debts().stuck_letters(uid) : 0;
    if (queue != 0) return std::max(stuck, broker.queues().sender().owed(uid, queue));
    if (stuck == 0) return 0;
    const auto source = broker.queues().queue(uid);
    if (!losses->affect(source->def(), source->settings())) return 0;
    return source->settings().dead_letter_at_least_once ? stuck
                                                        : ServedContents::unsent_letters(*source);
  }
};

std::optional<RemovedRoutes> routes_removed_by(const metadata::Command& command) {
  if (const auto* deletion = std::get_if<metadata::DeleteQueue>(&command))
    return RemovedRoutes{deletion->vhost, deletion->name, deletion->uid};
  if (const auto* deletion = std::get_if<metadata::DeleteExchange>(&command))
    return RemovedRoutes{deletion->vhost, deletion->name};
  if (const auto* unbind = std::get_if<metadata::Unbind>(&command))
    return RemovedRoutes{unbind->def.vhost, unbind->def.source};
  if (const auto* deletion = std::get_if<metadata::DeletePolicy>(&command))
    return RemovedRoutes{deletion->vhost};
  if (const auto* put = std::get_if<metadata::PutPolicy>(&command))
    return RemovedRoutes{put->def.vhost};
  return std::nullopt;
}

/// A member whose stream has broken keeps its session for a while, and still counts as the leader
/// of its queues.
bool has_interrupted_session(Broker& broker, metadata::QueueUid uid) {
  const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
  return def != nullptr &&
         std::ranges::any_of(broker.catalogue().members(), [&](const auto& entry) {
           const auto& [member, node] = entry;
           return !node.witness && member != broker.options().self &&
                  !broker.pipes().answers(member) &&
                  broker.pipes().remote(*def, member)->link().open();
         });
}

/// Waits for a whole tick without such a session, because the queues learn of its end in batches.
void repeat_later(Broker& broker, std::vector<std::function<void()>>& line, metadata::QueueUid uid,
                  Millis until, std::function<void()> inquiry) {
  if (broker.steady_ms() >= until || !has_interrupted_session(broker, uid))
    return line.push_back(std::move(inquiry));
  line.emplace_back([&broker, &line, uid, until, inquiry = std::move(inquiry)] {
    repeat_later(broker, line, uid, until, inquiry);
  });
}

Millis last_failover_of(const Broker& broker) {
  const auto& recent = broker.failovers().recent();
  return recent.empty() ? 0 : recent.front().wall_ms;
}

}  // namespace

/// Adds up the answers of several nodes or queues.
struct DebtInquiries::Inquiry {
  Done done;
  std::size_t awaited{1};
  DebtCount sum{};

  void add(DebtCount part) {
    sum = {sum.count + part.count, sum.is_complete && part.is_complete};
    if (--awaited == 0) done(sum);
  }
};

bool DebtInquiries::removes_route(const metadata::Command& command) {
  return !std::holds_alternative<metadata::DeleteQueue>(command) && routes_removed_by(command);
}

void DebtInquiries::ask(const metadata::Command& removal, Done done) {
  const auto inquiry = std::make_shared<Inquiry>(Inquiry{std::move(done)});
  for (const pipe::MemberId member : broker_.pipes().heard()) ask_member(member, removal, inquiry);
  answer(removal, [inquiry](DebtCount own) { inquiry->add(own); });
}

void DebtInquiries::ask_member(std::uint64_t member, const metadata::Command& removal,
                               const InquiryRef& inquiry) {
  ++inquiry->awaited;
  if (!is_responsive(member)) return inquiry->add({0, false});
  pipe::DebtQuestions peers(broker_.pipes());
  // The answer to an inquiry may take long, and the answer to a ping does not.
  if (pinged_at_.try_emplace(member, broker_.env().running_ms()).second)
    peers.ask(member, "", [this, member](auto) { pinged_at_.erase(member); });
  unanswered_[++questions_] = {member, inquiry};
  peers.ask(member, metadata::encode_command(removal),
            [this, number = questions_, inquiry](std::optional<std::uint64_t> reply) {
              if (unanswered_.erase(number) != 0)
                inquiry->add(reply ? DebtCount::decode(*reply) : DebtCount{0, false});
            });
}

/// A source that changes its leader meanwhile may be missed by both nodes.
void DebtInquiries::ask_all_sources(const metadata::DeleteQueue& deletion, Done done,
                                    Millis until) {
  if (until == 0) until = broker_.steady_ms() + kSourcePatienceMs;
  ask(deletion, [this, deletion, done = std::move(done), until,
                 failover = last_failover_of(broker_)](DebtCount owed) {
    owed.is_complete &= !has_interrupted_session(broker_, deletion.uid) &&
                        !has_unserved_source(deletion) && failover == last_failover_of(broker_);
    if (owed.is_complete || owed.count != 0 || broker_.steady_ms() >= until) return done(owed);
    repeat_later(broker_, repeated_, deletion.uid, until,
                 [=, this] { ask_all_sources(deletion, done, until); });
  });
}

/// Only dead letters, due messages and those of exchange links count. A shovelled or moved message
/// returns to its source, and a commit that has not arrived is unconfirmed, so it may as well have
/// followed the deletion.
bool DebtInquiries::has_unserved_source(const metadata::DeleteQueue& deletion) const {
  RemovedRoutes routes{deletion.vhost, deletion.name, deletion.uid};
  const auto is_source = [&](metadata::QueueUid uid) {
    const metadata::QueueDef* const def = broker_.catalogue().find_queue(uid);
    if (def == nullptr || uid == deletion.uid) return false;
    for (const auto& fed : routing::exchanges_federated_from(def->vhost, def->name, deletion.vhost))
      if (routes.may_carry_from(broker_, fed)) return true;
    if (def->vhost != deletion.vhost) return false;
    if (def->delays) return routes.may_carry_from(broker_, def->name);
    return routes.may_carry_letters_of(broker_, *def,
                                       obeyed_settings(broker_, *def, broker_.policies_for(*def)));
  };
  const auto& leaderless = broker_.queues().leaderless();
  const QueueFaults& faults = broker_.queues().faults();
  return leaderless.size() > kLeaderlessVisitsMax || std::ranges::any_of(leaderless, is_source) ||
         std::ranges::any_of(faults.own(), [&](const auto& fault) {
           return faults.is_out_of_service(fault.first) && is_source(fault.first);
         });
}

void DebtInquiries::answer(const metadata::Command& removal, Done done) {
  auto found = routes_removed_by(removal);
  if (!found) return done({});
  const auto routes = std::make_shared<RemovedRoutes>(std::move(*found));
  routes->losses = std::make_unique<RouteLosses>(broker_, removal);
  const auto inquiry = std::make_shared<Inquiry>(Inquiry{std::move(done)});
  // Only its own node knows of every fault of a queue.
  if (const auto* deletion = std::get_if<metadata::DeleteQueue>(&removal))
    inquiry->sum = {broker_.queues().sender().links().owed_to(deletion->uid),
                    !has_unserved_source(*deletion)};
  auto step = [this, inquiry, routes, behind = metadata::QueueUid{0}]() mutable {
    const bool has_more = visit_debtors(behind, [&](metadata::QueueUid uid) {
      if (uid == routes->queue) return;
      ++inquiry->awaited;
      const auto source = broker_.queues().queue(uid);
      if (!routes->may_carry_letters_of(broker_, source->def(), source->settings()))
        return inquiry->add({routes->count_in(broker_, uid, false)});
      const auto count = [this, inquiry, routes, uid](bool is_served) {
        inquiry->add({routes->count_in(broker_, uid, is_served), is_served});
      };
      broker_.queue_deleter().debts().wait(uid, count, QueueDebts::Cause::routing);
    });
    if (!has_more) inquiry->add({});
    return has_more;
  };
  if (step()) broker_.work().add(std::move(step));
}

void DebtInquiries::note_debtor(metadata::QueueUid uid) {
  if (!debtors_.insert(uid).second) return;
  charge_debtors(broker_, charge_, debtors_.size());
}

/// Visits the next debtors, and forgets those that have paid. Returns true if there are more.
bool DebtInquiries::visit_debtors(metadata::QueueUid& behind,
                                  const std::function<void(metadata::QueueUid)>& visit) {
  auto at = debtors_.upper_bound(behind);
  for (std::size_t n = 0; n < kDebtorsPerSlice && at != debtors_.end(); ++n) {
    behind = *at;
    const auto queue = broker_.queues().queue(behind);
    queue&& ServedContents::owes_messages(*queue) ? visit(behind) : void(debtors_.erase(at));
    broker_.work().budget().pay(kDebtorVisitCost);
    at = debtors_.upper_bound(behind);
  }
  charge_debtors(broker_, charge_, debtors_.size());
  return at != debtors_.end();
}

bool DebtInquiries::is_responsive(std::uint64_t member) const {
  const auto ping = pinged_at_.find(member);
  return broker_.pipes().answers(member) && !broker_.env().suspects(member) &&
         (ping == pinged_at_.end() || broker_.env().running_ms() - ping->second < kPingPatienceMs);
}

/// Visits one slice. Returns true if many debtors may have paid, as after a start or a failover,
/// when every queue counts as one.
bool DebtInquiries::forget_paid_debtors() {
  const std::size_t before = debtors_.size();
  if (visit_debtors(pruned_, [](metadata::QueueUid) {})) return debtors_.size() < before;
  pruned_ = 0;
  return false;
}

void DebtInquiries::tick() {
  if (forget_paid_debtors()) broker_.work().add([this] { return forget_paid_debtors(); });
  std::vector<InquiryRef> given_up;
  std::erase_if(unanswered_, [&](const auto& question) {
    if (is_responsive(question.second.first)) return false;
    given_up.push_back(question.second.second);
    return true;
  });
  for (const InquiryRef& inquiry : given_up) inquiry->add({0, false});
  for (const auto& repeat : std::exchange(repeated_, {})) repeat();
}

}  // namespace warren::broker
