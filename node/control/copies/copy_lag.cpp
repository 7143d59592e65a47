#include "node/control/copies/copy_lag.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/voter_choice.h"
#include "cluster/transport/calls/call_args.h"
#include "node/app/app.h"
#include "node/app/balancing.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using membership::Need;

constexpr Millis kGrace = 1'000;

/// A member id uses all 64 bits, but the numbers in a call are signed.
std::int64_t as_arg(raft::NodeId member) { return static_cast<std::int64_t>(member.value); }

std::uint64_t number_of(const json::object& args, std::string_view key) {
  return static_cast<std::uint64_t>(integer_in(args, key));
}

/// The combined findings of the leaders.
struct Lag {
  std::uint64_t led{0};      ///< groups examined
  std::uint64_t waiting{0};  ///< of them, those that do not meet the need
  storage::GroupUid first{0};
  raft::NodeId awaited{};  ///< the replica that `first` waits for

  void add(const Lag& more) {
    led += more.led;
    waiting += more.waiting;
    // A queue is a more useful example for the operator than the metadata.
    if (more.waiting == 0 || (first != 0 && first != kMetadataGroup)) return;
    first = more.first;
    awaited = more.awaited;
  }
  json::object to_json() const {
    return {{"led", led}, {"waiting", waiting}, {"first", first}, {"awaited", as_arg(awaited)}};
  }
  static Lag from_json(const json::object& said) {
    return {number_of(said, "led"), number_of(said, "waiting"), number_of(said, "first"),
            raft::NodeId(number_of(said, "awaited"))};
  }
};

// ---- a leader's part ----------------------------------------------------------------------------

/// The queue's replicas, including those that it is about to get, since replicas are added a few at
/// a time.
std::vector<raft::NodeId> planned_copies(const App& app, const metadata::QueueDef& def) {
  std::vector<raft::NodeId> copies(def.replicas.begin(), def.replicas.end());
  if (copies.size() >= def.copies) return copies;
  const broker::CopyWishes wishes = broker::effective_copies(def, app.broker().policies_for(def));
  const auto wanted = std::min<std::size_t>(
      def.copies, wishes.copies.value_or(def.copies));  // a policy may want fewer by now
  for (const auto& [id, member] : app.broker().catalogue().members()) {
    if (copies.size() >= wanted) break;
    const raft::NodeId node(id);
    if (!def.has_copy(id) && app.group()->answers(node) &&
        app.group()->standings().can(node, membership::Ability::take_copies))
      copies.push_back(node);
  }
  return copies;
}

/// Whether it is worth waiting for the replica that `change` adds. The planner may choose another
/// node for a large replica, and the catalogue then lists that node.
bool is_worth_awaiting(App& app, const metadata::QueueDef& def,
                       const queue_logs::CopyChange& change) {
  constexpr std::size_t kSurvivesOneLoss = 3;
  const membership::Standings& standings = app.group()->standings();
  const auto present =
      static_cast<std::size_t>(std::ranges::count_if(def.replicas, [&](std::uint64_t id) {
        return standings.can(id, membership::Ability::take_copies);
      }));
  // A mere move may not begin before the absent replicas are back.
  if (change.remove != 0 && present < def.replicas.size() &&
      !standings.of(change.remove).has(membership::Reason::long_absent))
    return false;
  const balancing::Summary& plan = app.balancing().summary();
  const bool fits_nowhere = app.queue_groups().members().awaits_plan(def.uid) &&
                            plan.moves_left == 0 && !plan.problems.empty();
  return !fits_nowhere || present < kSurvivesOneLoss;
}

/// The nodes that vote in a group once its membership has settled. `def` is null for the metadata.
std::vector<raft::NodeId> planned_voters(App& app, const metadata::QueueDef* def) {
  const metadata::Catalogue& catalogue = app.broker().catalogue();
  std::vector<raft::NodeId> voters;
  if (def == nullptr) {
    if (membership::limits_voters(catalogue)) return voters;
    for (const auto& [id, member] : catalogue.members())
      if (member.holds_copies()) voters.emplace_back(id);
    return voters;
  }
  voters = std::vector<raft::NodeId>(def->replicas.begin(), def->replicas.end());
  const auto change = app.queue_groups().members().planned_change(*def);
  if (change && change->add != 0 && is_worth_awaiting(app, *def, *change))
    voters.emplace_back(change->add);
  return voters;
}

/// The node whose new replica the group still lacks. `def` is null for the metadata.
std::optional<raft::NodeId> unfinished_copy(App& app, const metadata::QueueDef* def,
                                            const raft::Core& leader) {
  const std::vector<raft::NodeId> planned = planned_voters(app, def);
  const membership::Look strict =
      membership::look_at(app.group()->standings(), def == nullptr ? membership::GroupKind::metadata
                                                                   : membership::GroupKind::queue);
  // A node under the load of a rebuild may be suspected for a moment, which must not end the wait.
  const membership::Look look = [&](raft::NodeId node) {
    membership::Reachability there = strict(node);
    const membership::Standing standing = app.group()->standings().of(node);
    there.returns =
        !standing.has(membership::Reason::unlinked) && !standing.has(membership::Reason::hung_disc);
    there.caught_up = !queue_logs::lacks_history(leader, node) && there.is_expected();
    return there;
  };
  const auto awaited_with = [&](std::size_t wanted) {
    return membership::awaited_rebuild(leader.config_at(leader.commit_index()).second, planned,
                                       wanted, look);
  };
  // Most groups are complete, and their policies need not be read a second time.
  const auto awaited = awaited_with(planned.size());
  if (!awaited || def == nullptr) return awaited;
  return awaited_with(app.queue_groups().members().planned_count(*def));
}

/// Examines the groups that this node leads, a few in each turn, and rechecks those whose replicas
/// may still catch up in time.
class LagLook : public std::enable_shared_from_this<LagLook> {
 public:
  LagLook(const AdminCall& call, LagQuestion question, raft::NodeId node, Millis grace,
          std::function<void(const Lag&)> done)
      : call_(call),
        question_(question),
        node_(node),
        until_(call.node.loop().steady_ms() + grace),
        done_(std::move(done)) {}

  void begin() {
    if (question_.queue == 0 && question_.need != Need::other_copy) look_first(kMetadataGroup);
    if (question_.queue == 0) return walk(0);
    look_first(question_.queue);
    look_again(0);
  }

 private:
  static constexpr std::size_t kLooks = 500;  // below a millisecond
  static constexpr Millis kPause = 20;

  struct Open {
    storage::GroupUid uid;
    raft::Index wanted;
    raft::NodeId behind{};  ///< the replica that was awaited at the last look
  };

  const raft::Core* led(storage::GroupUid uid) const {
    const raft::Core* core = call_.app->group()->replica().core(uid);
    return core != nullptr && core->role() == raft::Role::leader ? core : nullptr;
  }

  std::optional<raft::NodeId> awaited(const Open& open, const raft::Core& core) const {
    const MetadataGroup& group = *call_.app->group();
    const auto* def = call_.broker().catalogue().find_queue(open.uid);
    const bool is_lone = def != nullptr && def->copies <= 1 && def->replicas.size() == 1 &&
                         def->has_copy(group.self().value) && core.config().single();
    if (is_lone && question_.need == Need::majority) return std::nullopt;  // It awaits nobody.
    if (question_.need == Need::rebuilt)
      return def != nullptr || open.uid == kMetadataGroup ? unfinished_copy(*call_.app, def, core)
                                                          : std::nullopt;
    if (question_.need == Need::plus_one && !question_.only_running &&
        (def != nullptr || open.uid == kMetadataGroup) &&
        group.standings().can(node_, membership::Ability::stay) &&
        membership::awaits_vote(node_, core.config(), core.config_pending(),
                                planned_voters(*call_.app, def)))
      return node_;
    std::vector<raft::NodeId> copies;
    if (def != nullptr &&
        (question_.need != Need::other_copy || def->type == metadata::QueueType::classic))
      copies = planned_copies(*call_.app, *def);
    const membership::Standings standings = group.table().copy_standings(open.uid);
    const auto is_caught_up = [&](raft::NodeId node) {
      // A failed copy votes, but it cannot be the one that keeps the queue in service.
      if (question_.need == Need::other_copy &&
          standings.of(node).has(membership::Reason::failed_copy))
        return false;
      const raft::Progress* progress = core.progress(node);
      return node == group.self() || (progress != nullptr && progress->match() >= open.wanted);
    };
    const auto kind =
        open.uid == kMetadataGroup ? membership::GroupKind::metadata : membership::GroupKind::queue;
    return membership::awaited_copy(question_.need, node_, core.config(), copies,
                                    membership::look_at(standings, kind, is_caught_up));
  }

  /// True when the group has to be looked at again.
  bool stays_open(Open& open) {
    const raft::Core* core = led(open.uid);
    if (core == nullptr) {
      --lag_.led;
      // The next leader may have answered before it took over, so the last finding stands.
      if (question_.need != Need::other_copy &&
          call_.app->group()->replica().core(open.uid) != nullptr)
        lag_.add({0, 1, open.uid, open.behind});
      return false;
    }
    const auto copy = awaited(open, *core);
    const bool runs = copy && call_.app->group()->answers(*copy) &&
                      call_.app->group()->standings().can(*copy, membership::Ability::write);
    if (!copy || (question_.only_running && !runs)) return false;
    open.behind = *copy;
    if (runs && call_.node.loop().steady_ms() < until_) return true;
    lag_.add({0, 1, open.uid, *copy});
    return false;
  }

  /// The majority of such a group depends only on its members and their standings.
  static bool has_current_voters(const raft::Core& core, raft::Index wanted) {
    for (const raft::NodeId voter : core.config().voters) {
      if (voter == core.self()) continue;
      const raft::Progress* progress = core.progress(voter);
      if (progress == nullptr || progress->match() < wanted) return false;
    }
    return core.config().voters.size() > 1;
  }

  /// The findings that hold for one step of the walk.
  struct Known {
    std::vector<std::uint64_t> with_failed_copies;
    const raft::Config* sound{nullptr};  ///< these members meet the need if they are up to date
  };

  void look_first(storage::GroupUid uid, Known* known = nullptr) {
    const raft::Core* core = led(uid);
    if (core == nullptr) return;
    ++lag_.led;
    // A new leader does not know yet how much is committed.
    Open open{uid, core->effective() ? core->commit_index() : core->log().last_index()};
    const bool is_plain = known != nullptr && question_.need == Need::majority &&
                          has_current_voters(*core, open.wanted) &&
                          !std::ranges::binary_search(known->with_failed_copies, uid);
    if (is_plain && known->sound != nullptr && *known->sound == core->config()) return;
    if (is_plain && !awaited(open, *core))
      known->sound = &core->config();
    else if (stays_open(open))
      open_.push_back(open);
  }

  void walk(metadata::QueueUid behind) {
    Known known{call_.app->group()->table().queues_with_failed_copies()};
    for (std::size_t n = 0; n < kLooks; ++n) {
      behind = call_.app->queue_groups().members().next_to_look_at({}, behind);
      if (behind == 0) return after(0, &LagLook::look_again, 0);
      look_first(behind, &known);
    }
    after(0, &LagLook::walk, behind);
  }

  void look_again(std::uint64_t at) {
    for (std::size_t n = 0; n < kLooks && at < open_.size(); ++n) {
      if (stays_open(open_[at])) {
        ++at;
      } else {
        open_[at] = open_.back();
        open_.pop_back();
      }
    }
    if (open_.empty()) return done_(lag_);
    at < open_.size() ? after(0, &LagLook::look_again, at) : after(kPause, &LagLook::look_again, 0);
  }

  void after(Millis ms, void (LagLook::*step)(std::uint64_t), std::uint64_t from) {
    later(call_.node, call_.sink, ms, [self = shared_from_this(), step, from] {
      if (self->call_.goes_on()) ((*self).*step)(from);
    });
  }

  const AdminCall call_;
  const LagQuestion question_;
  const raft::NodeId node_;
  const Millis until_;
  const std::function<void(const Lag&)> done_;
  std::vector<Open> open_;
  Lag lag_;
};

// ---- the node that is asked ---------------------------------------------------------------------

std::string in_words(const AdminCall& call, Need need, const Lag& lag) {
  const auto* def = call.broker().catalogue().find_queue(lag.first);
  std::string whose = lag.first == kMetadataGroup ? "the cluster's metadata" : "a queue";
  if (def != nullptr) whose = fmt::format("queue '{}' in vhost '{}'", def->name, def->vhost);
  if (lag.waiting > 1) whose += fmt::format(" and {} more", lag.waiting - 1);
  const std::string& self = call.node.settings().node_name;
  const std::string awaited = call.app->member_name(lag.awaited.value);
  if (need == Need::rebuilt) {
    if (def == nullptr || def->has_copy(lag.awaited.value))
      return fmt::format("node {} does not have a complete, voting copy of {} yet", awaited, whose);
    return fmt::format("a missing copy of {} has not been placed yet", whose);
  }
  if (need == Need::all_copies || awaited == self)
    return fmt::format("node {} is still catching up with {}", awaited, whose);
  const std::string why = fmt::format("the copy on {} is behind or out of reach", awaited);
  if (need == Need::other_copy)
    return fmt::format("only node {} has all messages of {}: {}", self, whose, why);
  return fmt::format("without node {}, {} would have to wait: {}", self, whose, why);
}

/// Collects what this node and the others say.
struct Asking {
  AdminCall call;
  LagQuestion question;
  LagAnswer done;
  Lag lag{};
  std::string silent{};  ///< a member that runs and gave no answer
  int missing{2};

  void take(const transport::NodeAnswer& one) {
    const json::object* said = one.answer ? one.answer->result.if_object() : nullptr;
    if (said != nullptr) return lag.add(Lag::from_json(*said));
    silent = one.node_name;
  }

  void arrived() {
    if (--missing > 0 || !call.goes_on()) return;
    if (const auto* def = call.broker().catalogue().find_queue(lag.first))
      name_failing_queue(call, *def);
    const bool waits = question.need == Need::plus_one || question.need == Need::rebuilt;
    if (lag.waiting > 0) {
      std::string why = in_words(call, question.need, lag);
      if (waits)
        for (const std::string& problem : call.app->balancing().summary().problems)
          why += "; " + problem;
      return done(std::move(why));
    }
    if (question.queue != 0) return done(lag.led == 0 ? "the queue has no leader" : "");
    // A health check does not fail because another node is busy; a command that waits asks again.
    if (waits && !silent.empty())
      return done(fmt::format("node {} does not say how far the copies of its queues are", silent));
    done("");
  }
};

}  // namespace

void name_failing_queue(const AdminCall& call, const metadata::QueueDef& def) {
  if (!call.flag("name_queues")) return;
  call.sink->row(
      {{"vhost", def.vhost}, {"name", def.name}, {"type", metadata::queue_type_name(def.type)}});
}

void member_lag(AdminCall& call) {
  const std::int64_t need = call.number("need", 0);
  if (need < static_cast<int>(Need::majority) || need > static_cast<int>(Need::rebuilt))
    return call.sink->fail(Errc::unsupported, "this node does not know what is asked");
  const LagQuestion question{static_cast<Need>(need), number_of(call.args, "queue"),
                             call.flag("only_running")};
  std::make_shared<LagLook>(call, question, raft::NodeId(number_of(call.args, "member")),
                            std::clamp<Millis>(call.number("grace", 0), 0, kGrace),
                            [sink = call.sink](const Lag& lag) { sink->done(lag.to_json()); })
      ->begin();
}

void ask_lag(const AdminCall& call, LagQuestion question, LagAnswer done) {
  const MetadataGroup& group = *call.app->group();
  const Millis limit = call.within(kGrace + call.node.settings().cluster.status_timeout_ms);
  const Millis grace = std::min(kGrace, limit / 2);
  std::vector<std::string> others;
  if (question.need != Need::other_copy)  // other_copy concerns only queues led here
    for (const auto& [id, member] : call.broker().catalogue().members())
      if (raft::NodeId(id) != group.self() && group.answers(raft::NodeId(id)))
        others.push_back(member.name);
  const auto asking = std::make_shared<Asking>(Asking{call, question, std::move(done)});
  const json::object args{{"need", static_cast<int>(question.need)},
                          {"queue", question.queue},
                          {"only_running", question.only_running},
                          {"member", as_arg(group.self())},
                          {"grace", grace}};
  call.node.cluster().ask_members(others, "member_lag", args, limit,
                                  [asking](const std::vector<transport::NodeAnswer>& answers) {
                                    for (const auto& one : answers) asking->take(one);
                                    asking->arrived();
                                  });
  std::make_shared<LagLook>(call, question, group.self(), grace, [asking](const Lag& lag) {
    asking->lag.add(lag);
    asking->arrived();
  })->begin();
}

void ask_quorum_critical(const AdminCall& call, Need need, LagAnswer done) {
  std::string why = membership::quorum_critical_text(call.app->group()->table());
  if (why.empty()) return ask_lag(call, {need}, std::move(done));
  done(std::move(why));
}

void ask_quorum_health(const AdminCall& call, LagAnswer done) {
  auto verdict = membership::quorum_critical_verdict(call.app->group()->table());
  if (verdict.text.empty()) return ask_lag(call, {Need::majority}, std::move(done));
  verdict.queues.resize(std::min(verdict.queues.size(), kNamedQueuesMax));
  for (const metadata::QueueDef* def : verdict.queues) name_failing_queue(call, *def);
  done(std::move(verdict.text));
}

// ---- commands that wait -------------------------------------------------------------------------

namespace {

struct Awaiting {
  AdminCall call;
  std::string late;
  std::function<void(const AdminCall&, LagAnswer)> ask;
  Millis until;
};

void ask_again(const std::shared_ptr<const Awaiting>& all) {
  constexpr Millis kPause = 200;
  if (!all->call.goes_on()) return;
  all->ask(all->call, [all, began = all->call.node.loop().steady_ms()](const std::string& why) {
    const AdminCall& call = all->call;
    if (why.empty()) return call.sink->done(json::object{});
    const Millis now = call.node.loop().steady_ms();
    if (now + (now - began) >= all->until)  // the next answer would come too late
      return call.sink->fail(Errc::unavailable, all->late + ": " + why);
    later(call.node, call.sink, kPause, [all] { ask_again(all); });
  });
}

}  // namespace

void await_no_reason(const AdminCall& call, std::string late,
                     std::function<void(const AdminCall&, LagAnswer)> ask) {
  constexpr Millis kLongest = 3'600'000, kToAnswer = 500;
  const Millis until = call.node.loop().steady_ms() + call.within(kLongest) - kToAnswer;
  ask_again(std::make_shared<Awaiting>(Awaiting{call, std::move(late), std::move(ask), until}));
}

}  // namespace warren::server
