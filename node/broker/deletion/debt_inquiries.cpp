#include "node/broker/deletion/debt_inquiries.h"

#include <optional>
#include <string>
#include <vector>

#include "base/bound.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/route_sources.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

constexpr Bound<std::size_t> kDebtorsPerSlice{"visited debtors", 256, 1};
constexpr WorkUnits kDebtorVisitCost = kMicrosecondOfWork;
/// A node that cannot hear this one may not be suspected.
constexpr Millis kPingPatienceMs = 3'000;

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

  bool may_carry_letters_of(const Broker& broker, const Queue& source) {
    const auto& exchange = source.settings().dead_letter_exchange;
    if (!exchange || source.def().vhost != vhost) return false;
    if (!destination) return true;
    if (exchange->empty())
      return queue != 0 &&
             source.settings().dead_letter_routing_key.value_or(*destination) == *destination;
    if (!sources) sources = exchanges_leading_to(broker, vhost, *destination, queue != 0);
    return enters_any_of(broker, vhost, *exchange, *sources);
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

}  // namespace

/// Adds up the answers of several nodes or queues.
struct DebtInquiries::Inquiry {
  Done done;
  std::size_t awaited{1};
  std::uint64_t owed{0};

  void add(std::uint64_t messages) {
    owed += messages;
    if (--awaited == 0) done(owed);
  }
};

bool DebtInquiries::removes_route(const metadata::Command& command) {
  return !std::holds_alternative<metadata::DeleteQueue>(command) && routes_removed_by(command);
}

void DebtInquiries::ask(const metadata::Command& removal, Done done) {
  const auto inquiry = std::make_shared<Inquiry>(Inquiry{std::move(done)});
  pipe::DebtQuestions peers(broker_.pipes());
  for (const pipe::MemberId member : broker_.pipes().heard()) {
    if (!is_responsive(member)) continue;
    // The answer to an inquiry may take long, and the answer to a ping does not.
    if (pinged_at_.try_emplace(member, broker_.env().running_ms()).second)
      peers.ask(member, "", [this, member](std::uint64_t) { pinged_at_.erase(member); });
    ++inquiry->awaited;
    unanswered_[++questions_] = {member, inquiry};
    peers.ask(member, metadata::encode_command(removal),
              [this, number = questions_, inquiry](std::uint64_t owed) {
                if (unanswered_.erase(number) != 0) inquiry->add(owed);
              });
  }
  answer(removal, [inquiry](std::uint64_t owed) { inquiry->add(owed); });
}

void DebtInquiries::answer(const metadata::Command& removal, Done done) {
  auto routes = routes_removed_by(removal);
  if (!routes) return done(0);
  const auto inquiry = std::make_shared<Inquiry>(Inquiry{std::move(done)});
  auto step = [this, inquiry, routes = std::move(*routes),
               behind = metadata::QueueUid{0}]() mutable {
    QueueDebts& debts = broker_.queue_deleter().debts();
    const bool has_more = visit_debtors(behind, [&](metadata::QueueUid uid) {
      if (uid == routes.queue) return;
      ++inquiry->awaited;
      const auto count = [&debts, inquiry, uid, target = routes.queue](bool has_waited) {
        inquiry->add(target == 0 ? 0 : debts.owed_to(uid, target, has_waited));
      };
      routes.may_carry_letters_of(broker_, *broker_.queues().queue(uid))
          ? debts.wait(uid, count, QueueDebts::Cause::routing)
          : count(false);
    });
    if (!has_more) inquiry->add(0);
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

void DebtInquiries::tick() {
  if (!visit_debtors(pruned_, [](metadata::QueueUid) {})) pruned_ = 0;
  std::vector<InquiryRef> given_up;
  std::erase_if(unanswered_, [&](const auto& question) {
    if (is_responsive(question.second.first)) return false;
    given_up.push_back(question.second.second);
    return true;
  });
  for (const InquiryRef& inquiry : given_up) inquiry->add(0);
}

}  // namespace warren::broker
