#pragma once
// A model of a cluster around the shipped balancer. A test fails if a move raises a disc alarm.

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json.hpp>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/balancing/balancer.h"

namespace warren::balancing {

inline constexpr std::uint64_t kMiB = 1 << 20, kGiB = 1 << 30;
inline constexpr Millis kMinute = 60'000, kHour = 60 * kMinute;

class ModelCluster {
 public:
  struct Node {
    std::uint64_t capacity{0}, used{0}, plan_requests{0};
    membership::Standing standing{};
    bool has_stalled{false};
    std::set<QueueId> led{};
  };
  struct Queue : placement::QueueFacts {
    double rate{0};
    Millis counted_at{0};
  };

  MemberId add_node(std::uint64_t capacity, bool is_ram = false) {
    const MemberId id = nodes.size() + 1;
    nodes[id].capacity = capacity;
    apply(metadata::PutMember{
        {id, std::string(16, static_cast<char>(id)), "rabbit@n" + std::to_string(id), is_ram}, 0});
    return id;
  }
  /// The first replica leads.
  void add_queue(const std::vector<MemberId>& replicas, std::uint64_t bytes, double rate = 0) {
    queues.push_back({{.uid = queues.size() + 1,
                       .leader = replicas.front(),
                       .replicas = replicas,
                       .bytes = bytes,
                       .wanted_copies = 3},
                      rate,
                      clock.steady_ms()});
    nodes[replicas.front()].led.insert(queues.size());
    for (const MemberId id : replicas) nodes[id].used += bytes;
  }
  void set_rate(Queue& queue, double rate) const {
    const Millis elapsed = clock.steady_ms() - std::exchange(queue.counted_at, clock.steady_ms());
    queue.work += static_cast<std::uint64_t>(std::exchange(queue.rate, rate) *
                                             static_cast<double>(elapsed) / 1000);
  }
  void set_leader(Queue& queue, MemberId leader) {
    nodes[queue.leader].led.erase(queue.uid);
    nodes[leader].led.insert(queue.uid);
    queue.leader = leader;
    queue.work = 0;
    ++queue.term;
  }
  void apply(const metadata::Command& command) { ASSERT_TRUE(catalogue.apply(command)); }

  Balancer& balancer() {
    if (balancer_) return *balancer_;
    return balancer_.emplace(Balancer::Links{
        clock, log_, standings_, calm_, options, std::make_shared<MemoryAccount>(),
        [this]() -> const metadata::Catalogue& { return catalogue; },
        [this](QueueId uid) { return queues[uid - 1].leader; },
        [this](MemberId id, const Request& request,
               const std::function<void(Result<Report>)>& done) {
          later_.emplace_back([=, this] { done(call(id, request)); });
        },
        [this](const std::function<void()>& work, const std::function<void()>& done) {
          later_.insert(later_.end(), {work, done});
        },
        [this](const metadata::Command& command, const Balancer::Completion& done) {
          later_.emplace_back([=, this] {
            apply(command);
            done({});
          });
        }});
  }
  void change_metadata_leader() { balancer_.reset(); }
  Status status() { return balancer().status(10); }

  void run_for(Millis length, Millis step = 500) {
    for (; length > 0; length -= step) {
      clock.advance(step);
      send_copies(step);
      calm_.observe(
          catalogue, standings_, [this](MemberId id) { return nodes[id].has_stalled; },
          options.rebalance_after_ms, clock.steady_ms());
      balancer().tick();
      for (; !later_.empty(); later_.pop_front()) later_.front()();
    }
  }
  bool run_until(Status::State state, Millis limit = 3 * kHour) {
    for (; limit > 0; limit -= 2'000) {
      run_for(2'000);
      if (status().state == state) return true;
    }
    return false;
  }

  ManualClock clock;
  metadata::Catalogue catalogue;
  Balancer::Options options{kMinute, kHour, 50 * kMiB};
  std::map<MemberId, Node> nodes;
  std::deque<Queue> queues;
  std::uint64_t moves{0}, moved_bytes{0};
  std::size_t largest_request{0};  ///< in moves
  std::size_t surveyed_pages{0};
  std::uint64_t activity{0};  ///< as every node reports it
  bool encodes_calls{true};

 private:
  Result<Report> call(MemberId id, const Request& request) {
    if (!encodes_calls) return answer(nodes[id], request);
    return report_from_json(to_json(answer(nodes[id], request_from_json(to_json(request)))));
  }

  Report answer(Node& node, const Request& request) {
    using enum MoveProgress::State;
    Report report{{node.capacity, node.capacity - std::min(node.capacity, node.used)},
                  node.plan_requests};
    largest_request = std::max(largest_request, request.orders.size() + request.watched.size());
    for (const Move& move : request.orders)
      if (!begin(queues[move.uid - 1], move)) report.moves.push_back({move.uid, failed});
    for (const Move& move : request.watched) {
      const auto& filling = queues[move.uid - 1].filling;
      report.moves.push_back({move.uid, filling.empty() ? done : running,
                              filling.empty() ? 0 : filling[0].bytes_left});
    }
    report.activity = activity;
    if (!request.queues_after) return report;
    ++surveyed_pages;
    auto at = node.led.upper_bound(*request.queues_after);
    for (; at != node.led.end() && report.queues.size() < 64; ++at) {
      Queue& queue = queues[*at - 1];
      set_rate(queue, queue.rate);
      report.queues.push_back(queue);
    }
    if (at != node.led.end()) report.next_page = report.queues.back().uid;
    return report;
  }

  bool begin(Queue& queue, const Move& move) {
    const bool is_reversal = move.reason == MoveReason::reversal;
    const bool has_copy = std::ranges::count(queue.replicas, move.to) > 0;
    if (queue.is_settled == is_reversal || has_copy != (move.kind == Move::Kind::leader))
      return false;
    ++moves;
    if (move.kind == Move::Kind::leader) {
      set_leader(queue, move.to);
      return true;
    }
    std::ranges::replace(queue.replicas, move.from, move.to);
    queue.leaving = {move.from};
    if (is_reversal) {
      settle(queue, queue.bytes - queue.filling[0].bytes_left);
      return true;
    }
    queue.filling = {{move.to, queue.bytes}};
    queue.is_settled = queue.awaits_plan = false;
    filling_.insert(queue.uid);
    return true;
  }

  void settle(Queue& queue, std::uint64_t freed_bytes) {
    reclaims_.insert({clock.steady_ms() + 2 * kMinute, {queue.leaving[0], freed_bytes}});
    if (queue.leader == queue.leaving[0]) set_leader(queue, queue.replicas[0]);
    queue.filling.clear();
    queue.leaving.clear();
    queue.is_settled = true;
    filling_.erase(queue.uid);
  }

  void send_copies(Millis elapsed) {
    std::map<MemberId, std::uint64_t> sent;
    for (const QueueId uid : std::set(filling_)) {
      Queue& queue = queues[uid - 1];
      placement::Filling& copy = queue.filling[0];
      const std::uint64_t bytes =
          std::min(copy.bytes_left,
                   options.rate * static_cast<std::uint64_t>(elapsed) / 1000 - sent[queue.leader]);
      sent[queue.leader] += bytes;
      moved_bytes += bytes;
      copy.bytes_left -= bytes;
      nodes[copy.node].used += bytes;
      ASSERT_LT(nodes[copy.node].used, nodes[copy.node].capacity)
          << "an alarm on node " << copy.node;
      if (copy.bytes_left == 0) settle(queue, queue.bytes);
    }
    for (auto at = reclaims_.begin(); at != reclaims_.end() && at->first <= clock.steady_ms();
         at = reclaims_.erase(at))
      nodes[at->second.first].used -= at->second.second;
  }

  NullLogger log_;
  membership::Standings standings_{[this](raft::NodeId id) { return nodes[id.value].standing; }};
  CalmWatch calm_;
  std::deque<std::function<void()>> later_;
  std::set<QueueId> filling_;
  std::multimap<Millis, std::pair<MemberId, std::uint64_t>> reclaims_;
  std::optional<Balancer> balancer_;
};

}  // namespace warren::balancing
