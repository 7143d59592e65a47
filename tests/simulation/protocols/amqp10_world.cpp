#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <utility>

#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/message/conversion.h"
#include "tests/simulation/protocols/amqp10_roles.h"
#include "tests/simulation/protocols/worlds.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

class Amqp10Clients final : public ProtocolClients {
 public:
  using Delivery = Amqp10Receiver::Delivery;
  using Verdict = Amqp10Receiver::Verdict;

  Amqp10Clients(World& world, ClientNetwork& network, metadata::CompatLevel level)
      : world_(world),
        is_4_3_(level == metadata::CompatLevel::v4_3),
        shared_{world, network,
                [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
                  broker::Amqp10Options options;
                  options.silence_max_ms = 5'000;  // A silent receiver keeps its messages so long.
                  return std::make_unique<amqp10::Connection>(broker, driver, std::move(peer),
                                                              options);
                }},
        declarer_(shared_, {&ranked_, &marked_, &poison_, &dead_, &classic_, &work_},
                  [this] { add_clients(); }) {}

  void wind_down() override {
    shared_.restless = false;
    if (!senders_.empty()) order_from_busy(1);
  }

  std::string pending() override {
    if (senders_.empty()) return declarer_.pending();
    for (const Amqp10Sender& sender : senders_)
      if (std::string why = sender.pending(); !why.empty()) return why;
    for (const Amqp10Receiver& receiver : receivers_)
      if (std::string why = receiver.pending(); !why.empty()) return why;
    for (const std::string& why :
         {work_.missing(work_.consumed), classic_.missing(classic_.consumed),
          poison_.missing(dead_.consumed), restarted_ ? marked_.missing(marked_.consumed) : "",
          restarted_ ? ranked_.missing(ranked_.consumed) : ""})
      if (!why.empty()) return why;
    return "";
  }

  /// Messages wait for absent receivers across an idle time. At the restart, more are in flight.
  void before_restart() override {
    // Nothing confirms an outcome, so a node that dies may lose the newest failures. None dies now.
    add_receiver(marked_, &Amqp10Clients::judge_marked);
    world_.run(world_.now() + 1'500'000);
    for (Amqp10Receiver& receiver : receivers_) receiver.set_absent(true);
    order_from_busy(3);
    world_.run(world_.now() + world_.prng.between(1'000'000, 15'000'000));
    order_from_busy(6);
  }

  void after_restart() override {
    restarted_ = true;
    order_from_busy(1);
    for (Amqp10Receiver& receiver : receivers_) receiver.set_absent(false);
    add_receiver(ranked_, &Amqp10Clients::judge_ranked);
  }

  void add_to(RunResult& result) const override { result.protocol_counts = shared_.counts; }

 private:
  static constexpr std::size_t kBusySenders = 4, kPerRank = 6;
  static constexpr std::uint64_t kPoisonLimit = 3, kFailuresOfMarked = 2;

  void add_clients() {
    for (Amqp10Queue* queue : {&work_, &work_, &classic_, &poison_}) add_sender(*queue, true);
    add_sender(marked_, false).order(3);
    Amqp10Sender& ranking = add_sender(ranked_, false);
    ranking.order(kPerRank, 0);
    ranking.order(kPerRank, 9);
    for (Amqp10Queue* queue : {&work_, &work_, &classic_, &classic_})
      add_receiver(*queue, &Amqp10Clients::judge_work);
    add_receiver(poison_, &Amqp10Clients::judge_poison);
    poison_receiver_ = &receivers_.back();
    add_receiver(dead_, &Amqp10Clients::judge_dead);
  }
  Amqp10Sender& add_sender(Amqp10Queue& queue, bool busy) {
    return senders_.emplace_back(shared_, fmt::format("sender{}", senders_.size()), queue, busy);
  }
  void add_receiver(Amqp10Queue& queue, Verdict (Amqp10Clients::*judge)(const Delivery&)) {
    receivers_.emplace_back(shared_, fmt::format("receiver{}", receivers_.size()), queue,
                            &queue == &dead_ ? poison_ : queue,
                            [this, judge](const Delivery& one) { return (this->*judge)(one); });
  }
  void order_from_busy(std::size_t messages) {
    for (std::size_t n = 0; n < kBusySenders; ++n) senders_[n].order(messages);
  }

  Verdict judge_work(const Delivery&) {
    if (!shared_.restless || world_.prng.chance(3, 4)) return Verdict::accept;
    return world_.prng.chance(1, 2) ? Verdict::release : Verdict::fail;
  }

  Verdict judge_poison(const Delivery& delivery) {
    // At level 4.3, the header also counts lost connections, for which a message may not be to
    // blame.
    const std::uint64_t excused = is_4_3_ ? poison_receiver_->connection_attempts() - 1 : 0;
    if (delivery.delivery_count > kPoisonLimit + excused)
      throw Violation{"limit-is-kept", fmt::format("{} comes after {} failed deliveries",
                                                   delivery.body, delivery.delivery_count)};
    const std::uint64_t reported = poison_failures_[delivery.body]++;
    if (!is_4_3_ && delivery.delivery_count > reported)
      throw Violation{"failure-counts-once",
                      fmt::format("{} comes with the count {} after {} failures", delivery.body,
                                  delivery.delivery_count, reported)};
    return Verdict::fail;
  }

  Verdict judge_dead(const Delivery& delivery) {
    if (!delivery.is_dead_letter)
      throw Violation{"dead-letter-has-cause", delivery.body + " has no x-opt-deaths"};
    ++shared_.counts["dead letters"];
    return Verdict::accept;
  }

  /// A message fails twice, and then stays in its queue until the restart.
  Verdict judge_marked(const Delivery& delivery) {
    const bool has_failed =
        delivery.delivery_count >= kFailuresOfMarked &&
        (!is_4_3_ || std::cmp_greater_equal(delivery.mark.value_or(0), kFailuresOfMarked));
    if (!has_failed && marks_.contains(delivery.body))
      throw Violation{"count-is-kept", fmt::format("{} comes with the count {}", delivery.body,
                                                   delivery.delivery_count)};
    if (has_failed && std::cmp_less(delivery.mark.value_or(0), kFailuresOfMarked))
      throw Violation{
          "annotations-are-kept",
          fmt::format("{} comes with the mark {}", delivery.body, delivery.mark.value_or(0))};
    if (delivery.mark) ++shared_.counts["annotated transfers"];
    if (!has_failed) return Verdict::fail;
    const bool is_new = marks_.insert(delivery.body).second;
    if (!restarted_) return Verdict::keep;
    if (!is_new) ++shared_.counts["kept counts"];
    return Verdict::accept;
  }

  /// The normal messages were sent first. Two high ones must come for each normal one, and at
  /// level 4.3 all high ones first.
  Verdict judge_ranked(const Delivery& delivery) {
    if (first_ranked_.size() == kPerRank) return Verdict::accept;
    first_ranked_.insert(delivery.body);
    if (first_ranked_.size() < kPerRank) return Verdict::accept;
    const auto high = std::ranges::count_if(
        first_ranked_, [](const std::string& body) { return body.ends_with("p9"); });
    if (high != (is_4_3_ ? 6 : 4))
      throw Violation{"priorities-are-kept", fmt::format("{} of the first six are high", high)};
    ++shared_.counts[is_4_3_ ? "strict backlogs" : "ranked backlogs"];
    return Verdict::accept;
  }

  World& world_;
  const bool is_4_3_;  // a lost connection fails its deliveries, and priorities are strict
  WireClient::Shared shared_;
  Amqp10Queue work_{"work", {{"x-queue-type", "quorum"}}, -1};
  Amqp10Queue classic_{"classic", {{"x-queue-type", "classic"}}};
  Amqp10Queue ranked_{"ranked", {{"x-queue-type", "quorum"}}};
  Amqp10Queue marked_{"marked", {{"x-queue-type", "quorum"}}, -1};
  Amqp10Queue dead_{"dead", {{"x-queue-type", "quorum"}}, -1};
  Amqp10Queue poison_{"poison",
                      {{"x-queue-type", "quorum"},
                       {"x-dead-letter-exchange", ""},
                       {"x-dead-letter-routing-key", "dead"},
                       {"x-dead-letter-strategy", "at-least-once"},
                       {"x-overflow", "reject-publish"}},
                      kPoisonLimit};
  Amqp10Declarer declarer_;
  std::deque<Amqp10Sender> senders_;
  std::deque<Amqp10Receiver> receivers_;
  const Amqp10Receiver* poison_receiver_{nullptr};
  std::map<std::string, std::uint64_t> poison_failures_;
  std::set<std::string> marks_, first_ranked_;
  bool restarted_{false};
};

}  // namespace

std::unique_ptr<ProtocolClients> make_amqp10_clients(World& world, ClientNetwork& network,
                                                     metadata::CompatLevel level) {
  static std::once_flag installed;
  std::call_once(installed, amqp10::install_message_converter);
  return std::make_unique<Amqp10Clients>(world, network, level);
}

}  // namespace warren::simulation
