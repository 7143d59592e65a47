#include "node/stats/totals_poll.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/app/metadata_group.h"
#include "node/stats/sampler.h"
#include "node/stats/uncounted_queues.h"

namespace warren::server {

namespace json = boost::json;

namespace {

// All nodes sample at the same moments. The poll waits this long for the others to finish, and
// again for the news of a leader that changed while they answered.
constexpr Millis kPollSettleMs = 200;

/// Rows from other nodes are not trusted: a missing or invalid figure counts as 0.
TotalValues reported_values(const json::object& row) {
  constexpr std::int64_t kMost = 1LL << 56;  // sums must not overflow
  TotalValues out{};
  const json::array& list = array_in(row, "values");
  for (std::size_t i = 0; i < std::min(out.size(), list.size()); ++i)
    if (list[i].is_int64()) out[i] = std::clamp<std::int64_t>(list[i].get_int64(), 0, kMost);
  return out;
}

/// A call to a member without a connection begins with a dial, which is expensive.
bool is_long_absent(Node& node, std::string_view name) {
  constexpr Millis kLongAbsenceMs = 30'000;
  const auto* member = node.app()->broker().catalogue().find_member(name);
  if (member == nullptr) return false;
  const raft::NodeId id(member->id);
  return !node.cluster().net().up(id) && node.app()->group()->replica().peers().silent_for(
                                             id, kLongAbsenceMs, node.loop().steady_ms());
}

}  // namespace

struct TotalsPoll::Round {
  std::weak_ptr<const void> app;
  double share{1};
  Millis wall_ms{0};
  UncountedQueues::Reports reports;
  std::vector<transport::NodeAnswer> answers;
  std::map<std::string, ClusterTotals::Parts> parts;  ///< by virtual host
  std::optional<UncountedQueues> uncounted;
  metadata::Walk<std::string> own_walk, walk;
  enum class Phase : std::uint8_t { queues, rows, vhosts } phase{Phase::queues};
};

void TotalsPoll::sampled(Millis began_wall_ms) {
  sampled_wall_ms_ = began_wall_ms;
  times_.note(began_wall_ms / 1000, node_.settings().http.sample_interval_ms / 1000);
}

void TotalsPoll::forget() {
  totals_ = {};
  times_.clear();
  under_way_.reset();
}

std::optional<Millis> TotalsPoll::age_ms() const {
  const Millis age = node_.loop().wall_ms() - sampled_wall_ms_;
  if (sampled_wall_ms_ == 0 || age > 2 * node_.settings().http.sample_interval_ms + 1000)
    return std::nullopt;
  return std::max<Millis>(age, 0);
}

/// The counters are read now, not taken from the last sample, so that their change matches the
/// interval between two polls.
TotalValues TotalsPoll::own_values(const std::string& vhost) const {
  TotalValues out{};
  if (const auto* sums = node_.sampler ? node_.sampler->sums() : nullptr)
    if (const auto sum = sums->find(vhost); sum != sums->end()) {
      out[TotalColumns::ready] = static_cast<std::int64_t>(sum->second.ready);
      out[TotalColumns::unacked] = static_cast<std::int64_t>(sum->second.unacked);
      out[TotalColumns::messages] = out[TotalColumns::ready] + out[TotalColumns::unacked];
    }
  if (const auto* runtime = node_.app()->broker().vhost(vhost))
    std::ranges::copy(values_of(runtime->messages), out.begin() + TotalColumns::first_counter);
  return out;
}

json::object TotalsPoll::own_row(const std::string& vhost) const {
  const TotalValues values = own_values(vhost);
  if (values == TotalValues{}) return {};
  return {{"vhost", vhost}, {"values", json::array(values.begin(), values.end())}};
}

void TotalsPoll::poll(double share) {
  if (!under_way_.expired()) return;
  const auto round = std::make_shared<Round>();
  round->app = node_.app()->life();
  round->share = share;
  under_way_ = round;
  later(round, &TotalsPoll::ask);
}

void TotalsPoll::later(const RoundRef& round, void (TotalsPoll::*next)(const RoundRef&)) {
  const auto go_on = [weak = weak_from_this(), round, next] {
    const auto self = weak.lock();
    if (self && !round->app.expired() && self->node_.app() != nullptr) ((*self).*next)(round);
  };
  if (node_.cluster().other_names().empty()) return go_on();
  node_.cluster().after(kPollSettleMs, go_on);
}

void TotalsPoll::ask(const RoundRef& round) {
  round->wall_ms = node_.loop().wall_ms();
  round->reports.oldest_wall_ms = sampled_wall_ms_;
  round->reports.new_from = std::exchange(next_uid_, node_.app()->broker().catalogue().next_uid());
  node_.loop().background_tasks().add("samples", [weak = weak_from_this(), round] {
    const auto self = weak.lock();
    if (!self || round->app.expired() || self->node_.app() == nullptr) return false;
    Node& node = self->node_;
    if (round->own_walk.some(node.app()->broker().catalogue().vhosts(), 64,
                             [&](const std::string& name, const auto&) {
                               round->parts[name][node.settings().node_name] =
                                   self->own_values(name);
                             }))
      return true;
    const auto answered = [weak, round](std::vector<transport::NodeAnswer> answers) {
      round->answers = std::move(answers);
      if (const auto poll = weak.lock()) poll->later(round, &TotalsPoll::add_up);
    };
    std::vector<std::string> others;
    for (std::string& name : node.cluster().other_names())
      (is_long_absent(node, name) ? round->reports.absent : others).push_back(std::move(name));
    if (others.empty())
      answered({});
    else
      node.cluster().ask_members(others, "member_totals", {},
                                 node.settings().cluster.status_timeout_ms, answered);
    return false;
  });
}

void TotalsPoll::add_up(const RoundRef& round) {
  if (under_way_.lock() != round) return;
  std::set<std::string> answering{node_.settings().node_name};
  for (const auto& one : round->answers) {
    if (!one.answer || !one.answer->result.is_object()) {
      round->reports.absent.push_back(one.node_name);
      continue;
    }
    answering.insert(one.node_name);
    round->reports.views[one.node_name] = read_leader_view(one.answer->result.get_object());
    const Millis age = integer_in(one.answer->result.get_object(), "age_ms", 0);
    round->reports.oldest_wall_ms = std::min(
        round->reports.oldest_wall_ms, round->wall_ms - std::clamp<Millis>(age, 0, round->wall_ms));
  }
  auto& broker = node_.app()->broker();
  round->uncounted.emplace(broker, round->reports);
  totals_.begin_round(round->wall_ms, std::move(answering), !broker.env().lacks_majority());
  node_.loop().background_tasks().add("samples", [weak = weak_from_this(), round] {
    const auto self = weak.lock();
    return self && self->under_way_.lock() == round && !round->app.expired() &&
           self->node_.app() != nullptr && self->step(*round);
  });
}

/// Runs one small part of the summation. Returns false when the round has been recorded.
bool TotalsPoll::step(Round& round) {
  const auto& broker = node_.app()->broker();
  if (round.phase == Round::Phase::queues) {
    if (!round.uncounted->step(broker)) round.phase = Round::Phase::rows;
    return true;
  }
  if (round.phase == Round::Phase::rows) {
    if (round.answers.empty()) {
      round.phase = Round::Phase::vhosts;
    } else if (auto& one = round.answers.back(); !one.answer || one.answer->rows.empty()) {
      round.answers.pop_back();
    } else {
      const json::object& row = one.answer->rows.back();
      round.parts[text_in(row, "vhost")][one.node_name] = reported_values(row);
      one.answer->rows.pop_back();
    }
    return true;
  }
  const auto& unavailable = round.uncounted->unavailable();
  if (round.walk.some(broker.catalogue().vhosts(), 8, [&](const std::string& name, const auto&) {
        // A queue that has just come back may have done so after its node's last sample.
        const bool known = !unavailable.contains(name) && !was_unavailable_.contains(name) &&
                           !round.uncounted->leader_moved(name);
        totals_.add(name, std::move(round.parts[name]), known);
      }))
    return true;
  totals_.end_round(round.share);
  was_unavailable_.clear();
  for (const auto& [vhost, count] : unavailable) was_unavailable_.insert(vhost);
  under_way_.reset();
  return false;
}

}  // namespace warren::server
