#include "node/http/handlers/cluster_sums.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/control/admin_values.h"
#include "node/control/listings/await_leaders.h"
#include "node/runtime/recovery_progress.h"
#include "node/stats/copy_survey.h"
#include "node/stats/counter_sums.h"
#include "node/stats/sample_json.h"
#include "node/stats/sampler.h"

namespace warren::http {

namespace json = boost::json;

namespace {

using server::kUnknownFigure;
using server::Track;

json::object& details_in(json::object& counters, const char* name) {
  json::value& details = counters[std::string(name) + "_details"];
  return details.is_object() ? details.get_object() : details.emplace_object();
}

/// The sum of one column of the tracks; unknown where any part is.
Track::Samples summed_samples(const std::vector<const Track*>& tracks, std::size_t column,
                              server::SampleRange range, std::int64_t end_s) {
  Track::Samples sum{end_s / range.step_s * range.step_s, std::vector<std::int64_t>(range.count())};
  for (const Track* track : tracks) {
    const auto part = track->samples(column, range, end_s).values;
    for (std::size_t i = 0; i < part.size(); ++i) {
      std::int64_t& value = sum.values[i];
      value =
          value == kUnknownFigure || part[i] == kUnknownFigure ? kUnknownFigure : value + part[i];
    }
  }
  return sum;
}

/// Replaces the samples that the nodes gave with those of the cluster's history.
void put_history(VhostTotals& totals, const std::vector<const Track*>& tracks,
                 const server::SampledTimes& times, const json::object& args) {
  const auto end_s = static_cast<std::int64_t>(number_in(args, "samples_end"));
  const auto lengths = server::sample_range(args, "lengths");
  for (const auto& column : server::TotalColumns::lengths) {
    double rate = 0;
    for (const Track* track : tracks) rate += track->rate(column.at);
    json::object& details = details_in(totals.lengths, column.name);
    details = json::object{{"rate", server::rounded_rate(rate)}};
    if (lengths)
      put_samples(details, summed_samples(tracks, column.at, *lengths, end_s), *lengths, times);
  }
  const auto rates = server::sample_range(args, "msg_rates");
  if (!rates || totals.message_stats.empty()) return;
  for (const auto& column : server::MessageColumns::stats) {
    json::object& details = details_in(totals.message_stats, column.name);
    details.erase("avg");
    details.erase("avg_rate");
    const std::size_t at = server::TotalColumns::first_counter + column.at;
    put_samples(details, summed_samples(tracks, at, *rates, end_s), *rates, times);
  }
}

/// The time in which a handover normally ends, or becomes known to all members.
constexpr Millis kHandoverMs = 100;

/// Completes `reports`, which has the time of the request, from the rows of list_nodes.
void read_reports(server::UncountedQueues::Reports& reports, const json::array& nodes) {
  std::uint64_t age_ms = 0;
  for (const json::value& node : nodes) {
    if (!node.is_object()) continue;
    const std::string name(text_view_in(node.get_object(), "name"));
    const auto* totals = node.get_object().if_contains("totals");
    if (totals == nullptr || !totals->is_object()) {
      reports.absent.push_back(name);
      continue;
    }
    reports.views[name] = server::read_leader_view(totals->get_object());
    age_ms = std::max(age_ms, number_in(totals->get_object(), "age_ms"));
  }
  std::ranges::sort(reports.absent);
  reports.oldest_wall_ms -=
      static_cast<Millis>(std::min(age_ms, static_cast<std::uint64_t>(reports.oldest_wall_ms)));
}

}  // namespace

void ClusterSums::gather(const CallRef& call, const json::object& parts, const Counts& counts,
                         const Then& then) {
  ask(call, parts, counts, then, true);
}

void ClusterSums::ask(const CallRef& call, const json::object& parts, const Counts& counts,
                      const Then& then, bool may_repeat) {
  server::await_leaders(call->node, [call, parts, counts, then, may_repeat] {
    if (!call->serving())
      return call->fail(503, "unavailable", "the broker on this node is stopping");
    const server::UncountedQueues::Reports asked{
        {}, call->node.loop().wall_ms(), call->broker().catalogue().next_uid()};
    const json::object args = call->with_rates(parts);
    call->gather({"list_nodes", args}, [call, parts, counts, then, may_repeat, asked,
                                        args](json::array nodes) {
      auto reports = asked;
      read_reports(reports, nodes);
      auto sums = std::make_shared<ClusterSums>(call, counts, args, std::move(nodes), reports);
      // Repeating the request is likely to find the leaders on their new nodes.
      if (may_repeat && sums->uncounted_.met_handover())
        return call->node.cluster().after(
            kHandoverMs, [call, parts, counts, then] { ask(call, parts, counts, then, false); });
      call->work("http list", [call, sums, then] {
        if (sums->uncounted_.step(call->broker())) return true;
        add_estimates(sums, then);
        return false;
      });
    });
  });
}

void ClusterSums::add_estimates(const std::shared_ptr<ClusterSums>& sums, const Then& then) {
  if (sums->uncounted_.replicated().empty()) return then(sums);
  const auto add = [sums](const metadata::QueueDef& def, const broker::QueueEstimate& estimate,
                          const auto&) {
    Estimate& sum = sums->estimates_[def.vhost];
    sum.messages += estimate.messages;
    sum.stored += estimate.stored;
    sum.consumers += estimate.consumers;
    return true;
  };
  const auto done = [sums, then](const auto&) {
    if (sums->call_->serving()) return then(sums);
    sums->call_->fail(503, "unavailable", "the broker on this node is stopping");
  };
  server::survey_copies(sums->call_->node,
                        {"http list", sums->uncounted_.replicated(), sums->absent_, add, done});
}

ClusterSums::ClusterSums(CallRef call, Counts counts, json::object args, json::array nodes,
                         const server::UncountedQueues::Reports& reports)
    : call_(std::move(call)),
      counts_(std::move(counts)),
      args_(std::move(args)),
      nodes_(std::move(nodes)),
      absent_(reports.absent),
      sums_(sum_nodes(nodes_, counts_)),
      uncounted_(call_->broker(), reports) {
  if (!absent_.empty()) server::blank_samples(sums_.churn_rates);
}

ClusterSums::Totals ClusterSums::all() const {
  std::vector<std::string> vhosts;
  for (const auto& [name, vhost] : call_->broker().catalogue().vhosts())
    if (counts_(name)) vhosts.push_back(name);
  return complete(sums_.all, vhosts, call_->has_tag(Tag::monitoring));
}

ClusterSums::Totals ClusterSums::of(const std::string& vhost) const {
  const auto found = sums_.vhosts.find(vhost);
  VhostTotals sums = found == sums_.vhosts.end() ? VhostTotals() : found->second;
  for (const auto& column : server::TotalColumns::lengths) sums.lengths.emplace(column.name, 0);
  return complete(std::move(sums), {vhost}, false);
}

ClusterSums::Totals ClusterSums::complete(VhostTotals sums, const std::vector<std::string>& vhosts,
                                          bool whole) const {
  Totals out{std::move(sums), 0};
  bool moved = false;
  for (const std::string& vhost : vhosts) {
    const auto found = uncounted_.unavailable().find(vhost);
    if (found != uncounted_.unavailable().end()) out.unavailable_queues += found->second;
    moved = moved || uncounted_.leader_moved(vhost);
    const auto estimate = estimates_.find(vhost);
    if (estimate == estimates_.end()) continue;
    for (const char* key : {"messages", "messages_ready"})
      out.lengths[key] =
          number_in(out.lengths, key) + estimate->second.messages.value().value_or(0);
    out.consumers += estimate->second.consumers.value().value_or(0);
    out.unreported_bytes += estimate->second.stored;
  }
  if (!absent_.empty())
    for (auto* counters : {&out.lengths, &out.traffic, &out.message_stats})
      server::blank_samples(*counters);

  const auto sampler = args_.contains("rates") ? call_->node.sampler : nullptr;
  if (const auto* history = sampler ? &sampler->history().totals() : nullptr) {
    std::vector<const Track*> tracks;
    if (whole) tracks.push_back(&history->all());
    for (std::size_t i = 0; !whole && i < vhosts.size(); ++i)
      if (const Track* track = history->vhost(vhosts[i])) tracks.push_back(track);
    put_history(out, tracks, sampler->history().times(), args_);
  }

  if (out.unavailable_queues != 0) out.unreported_bytes += broker::Figure::unknown();
  if (out.unavailable_queues == 0 && !moved) return out;
  out.is_exact = false;
  for (const auto& column : server::TotalColumns::lengths) {
    if (number_in(out.lengths, column.name) == 0) out.lengths.erase(column.name);
    if (args_.contains("rates")) details_in(out.lengths, column.name).erase("rate");
  }
  return out;
}

void ClusterSums::explain_gaps(json::object& answer, const Totals& totals) const {
  if (!totals.is_exact)
    answer["counts"] = totals.lengths.contains("messages") ? "estimated" : "unknown";
  if (totals.unavailable_queues > 0) {
    answer["unavailable_queues"] = totals.unavailable_queues;
    // Queues without copies are also unavailable while their node is down, and no election helps.
    const auto elections = server::pending_elections(call_->broker());
    if (elections.are_under_way && 2 * elections.queues >= totals.unavailable_queues)
      answer["recovering"] = true;
  }
  if (!absent_.empty()) answer["absent_nodes"] = server::strings_json(absent_);
}

}  // namespace warren::http
