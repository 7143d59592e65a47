#include "node/stats/copy_survey.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <memory>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/runtime/cluster_service.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::size_t kCopiesAskedAtOnce = 128;

/// Asks for one batch of queues after the other.
class RunningSurvey : public std::enable_shared_from_this<RunningSurvey> {
 public:
  RunningSurvey(Node& node, CopySurvey survey, Millis limit)
      : node_(node), survey_(std::move(survey)), limit_(limit) {}

  void resume() {
    node_.loop().background_tasks().add(survey_.cause,
                                        [self = shared_from_this()] { return self->step(); });
  }

 private:
  bool step() {
    if (life_.expired() || node_.app() == nullptr || next_ == survey_.queues.size()) {
      survey_.done(survey_.silent);
      return false;
    }
    if (next_ == batch_end_) return begin_batch(*node_.app());
    const auto* def = node_.app()->broker().catalogue().find_queue(survey_.queues[next_++]);
    if (def == nullptr) return true;
    if (!survey_.visit(*def, found_[def->uid].estimate, survey_.silent))
      next_ = survey_.queues.size();
    return true;
  }

  /// Returns false if the survey must wait for other members.
  bool begin_batch(App& app) {
    batch_end_ = std::min(survey_.queues.size(), next_ + kCopiesAskedAtOnce);
    found_.clear();
    json::array uids;
    for (std::size_t i = next_; i < batch_end_; ++i) {
      const auto* def = app.broker().catalogue().find_queue(survey_.queues[i]);
      if (def == nullptr || !def->moves()) continue;
      uids.emplace_back(def->uid);
      offer(def->uid, copy_counts(app, def->uid), node_.settings().node_name);
    }
    const CopySurvey::Names members = members_to_ask(app);
    if (uids.empty() || members.empty() || node_.loop().steady_ms() >= ask_until_) return true;
    json::object args;
    args["uids"] = std::move(uids);
    node_.cluster().ask_members(
        members, "member_copy_counts", args, limit_,
        [self = shared_from_this()](const std::vector<transport::NodeAnswer>& all) {
          for (const auto& one : all) self->take(one);
          self->resume();
        });
    return false;
  }

  CopySurvey::Names members_to_ask(const App& app) const {
    CopySurvey::Names names;
    for (const auto& [id, member] : app.broker().catalogue().members())
      if (!member.witness && raft::NodeId(id) != app.group()->self() &&
          is_within_reach(app, member, survey_.silent))
        names.push_back(member.name);
    return names;
  }

  /// Only committed entries are applied, so the highest index is the latest state.
  void offer(metadata::QueueUid uid, const CopyCounts& counts, const std::string& node) {
    using broker::Figure;
    auto& [applied, estimate] = found_[uid];
    estimate.consumers += counts.consumers;
    if (counts.applied <= applied) return;
    applied = counts.applied;
    estimate = {Figure::estimate(counts.messages), Figure::estimate(counts.bytes),
                Figure::estimate(counts.stored), node, estimate.consumers};
  }

  void take(const transport::NodeAnswer& one) {
    if (!one.answer) {
      survey_.silent.push_back(one.node_name);
      return;
    }
    for (const json::object& row : one.answer->rows) {
      const auto count = [&row](const char* key) {
        return static_cast<std::uint64_t>(std::max<std::int64_t>(0, integer_in(row, key)));
      };
      offer(count("uid"),
            {count("applied"), count("messages"), count("bytes"), count("stored"),
             count("consumers")},
            one.node_name);
    }
  }

  Node& node_;
  CopySurvey survey_;
  const std::weak_ptr<const void> life_{node_.app()->life()};
  const Millis limit_;  ///< for each question to the members
  const Millis ask_until_{node_.loop().steady_ms() + node_.settings().cluster.status_timeout_ms};
  std::size_t next_{0}, batch_end_{0};
  struct Found {
    std::uint64_t applied{0};
    broker::QueueEstimate estimate;
  };
  std::map<metadata::QueueUid, Found> found_;  ///< of the current batch
};

}  // namespace

void survey_copies(Node& node, CopySurvey survey) {
  std::make_shared<RunningSurvey>(node, std::move(survey),
                                  node.settings().cluster.status_timeout_ms)
      ->resume();
}

void estimate_queue(Node& node, metadata::QueueUid uid,
                    const broker::ClusterView::OnEstimate& done) {
  if (node.app() == nullptr) return done({});
  const auto found = std::make_shared<broker::QueueEstimate>();
  const auto keep = [found](const auto&, const broker::QueueEstimate& estimate, const auto&) {
    *found = estimate;
    return true;
  };
  CopySurvey survey{"estimate", {uid}, {}, keep, [found, done](const auto&) { done(*found); }};
  // A frozen member is not suspected at once, and must not hold up a client.
  const Millis limit = node.settings().cluster.status_timeout_ms / 8;
  std::make_shared<RunningSurvey>(node, std::move(survey), limit)->resume();
}

bool is_within_reach(const App& app, const metadata::MemberDef& member,
                     const CopySurvey::Names& silent) {
  return app.group()->standings().can(raft::NodeId(member.id), membership::Ability::run) &&
         std::ranges::count(silent, member.name) == 0;
}

}  // namespace warren::server
