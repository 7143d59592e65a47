#include "cluster/membership/operations.h"

#include "base/error_cause.h"
#include "cluster/membership/survivor.h"
#include "cluster/membership/witness_role.h"
#include "cluster/raft/mutant.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::membership {

namespace json = boost::json;

namespace {

/// A refusal behind the leaving says what the node is now.
Done explain_left(const std::string& self_name, Done done) {
  return [self_name, done = std::move(done)](Result<std::string> result) {
    if (result) return done(std::move(result));
    done(make_error(result.error().code, fmt::format("{}; {} has left its former cluster and is a standalone node",
                                                     result.error().text, self_name)));
  };
}

/// The cluster may have removed a node without an operator, who then needs an explanation.
Error removal_error(const LocalState& self, const std::string& self_name, const std::string& member) {
  Error error = inconsistent(self_name, member);
  if (self.ram)
    error.text += ". This RAM node was removed from the cluster. Start it with warren.forget_ram_nodes_after set, and it joins "
                  "again by itself; or type 'rabbitmqctl force_reset' and join again";
  else
    error.text += ". This node was removed from the cluster, and its data is untouched. To join as a new member and keep the "
                  "old store aside, type 'rabbitmqctl force_boot' and start it while it can reach the cluster; to discard "
                  "the data, type 'rabbitmqctl force_reset'";
  return error;
}

/// A running member that is too old for this node, while their cluster lacks retired flags; or null. A start would
/// then take away this node's way back, and a member of the previous release could pass the flags on to the old one.
const PeerAnswer* member_in_the_way(const LocalState& self, const std::vector<PeerAnswer>& answers) {
  const auto has_retired_flags = [&](const PeerAnswer& answer) {
    if (!answer.view || answer.view->cluster_id != self.cluster_id) return false;
    return missing_retired_flags({answer.view->flags.enabled.begin(), answer.view->flags.enabled.end()}).empty();
  };
  const auto old = std::ranges::find(answers, true, &PeerAnswer::is_incompatible);
  if (old == answers.end() || missing_retired_flags(self.flags).empty()) return nullptr;
  return std::ranges::any_of(answers, has_retired_flags) ? nullptr : &*old;
}

}  // namespace

// ---- steps that several operations share -------------------------------------------------------------

/// Marks the operation as under way; gives the answer's way back. Empty when one is already.
Done Operations::begin(std::string what, Done done) {
  if (busy_) {
    done(make_error(Errc::conflict, "another change of the membership is under way: " + doing_));
    return nullptr;
  }
  busy_ = true;
  doing_ = std::move(what);
  return [this, done = std::move(done)](Result<std::string> result) {
    busy_ = false;
    doing_.clear();
    // The tool would advise the operator to start this node, which has to be stopped.
    if (!result && result.error().cause == warren::Cause::app_not_running)
      result = make_error(Errc::unavailable, "the broker on the other node has just stopped; try again");
    done(std::move(result));
  };
}

std::vector<std::string> Operations::others() const {
  std::vector<std::string> names;
  for (const auto& member : env_.state().members)
    if (member.node_id != env_.state().node_id) names.push_back(member.name);
  return names;
}

FlagView Operations::own_flags() const {
  return flag_view(release(), env_.self_name(), env_.state().flags);
}

/// A node of a name that we know may have been reset meanwhile: its word counts only in our cluster.
bool Operations::runs_here(const PeerAnswer& answer) const {
  if (!answer.view || !answer.view->app_running) return false;
  return WARREN_MUTANT(41) || answer.view->cluster_id == env_.state().cluster_id;
}

bool Operations::lists_us(const std::vector<metadata::MemberDef>& members) const {
  return std::ranges::count(members, env_.state().node_id, &metadata::MemberDef::node_id) != 0;
}

void Operations::probe(const std::vector<std::string>& nodes, std::function<void(Views)> done) {
  if (nodes.empty()) return done({});
  struct Round {
    Views answers;
    std::size_t left{0};
    std::function<void(Views)> done;
  };
  auto round = std::make_shared<Round>();
  round->left = nodes.size();
  round->done = std::move(done);
  for (const auto& node : nodes) round->answers.push_back({node, std::nullopt, "no answer"});
  for (std::size_t i = 0; i < nodes.size(); ++i)
    env_.ask(nodes[i], "cluster_probe", {}, options_.probe_ms, [this, round, i](Result<json::value> answer) {
      PeerAnswer& into = round->answers[i];
      auto view = answer ? view_from_json(*answer) : Result<NodeView>(answer.error());
      if (view)
        into.view = std::move(*view);
      else
        into.failure = view.error().text;
      into.is_incompatible = !answer && answer.error().code == Errc::unsupported;
      if (--round->left > 0) return;
      follow_survivor(env_, round->answers);
      round->done(std::move(round->answers));
    });
}

/// The node becomes what `state` says, with nothing of what it stored before. The wipe is written down
/// with the new identity, so that a crash in between is made good at the next start.
Result<void> Operations::become(LocalState state) {
  state.incarnation = env_.state().incarnation;
  state.joining_as.clear();
  state.joining_cluster.clear();
  state.wipe = true;
  if (!env_.state().older_cluster_node.empty()) state.keep_store = kKeptStore;
  if (auto put = env_.put_state(state); !put) return put;
  if (auto wiped = env_.wipe_data(); !wiped) return wiped;
  state.wipe = false;
  state.keep_store.clear();
  return env_.put_state(std::move(state));
}

Result<void> Operations::start_anew() {
  LocalState fresh;
  fresh.node_id = env_.new_id();
  return become(std::move(fresh));
}

/// Writes down under which id this node asks to be let in. An id that another cluster may list already stays
/// there: a node that is found in two clusters looks as if it had gone on without the first.
Result<void> Operations::begin_join(const std::string& cluster_id) {
  if (!env_.state().joining_as.empty() && env_.state().joining_cluster == cluster_id) return {};
  LocalState state = env_.state();
  state.joining_as = env_.new_id();
  state.joining_cluster = cluster_id;
  return env_.put_state(std::move(state));
}

/// Who let us in may belong to another cluster than when it was asked first: then our id is spent.
Result<void> Operations::check_admission(const Admission& admission) {
  if (admission.cluster_id == env_.state().joining_cluster) {
    if (std::ranges::count(admission.members, env_.state().joining_as, &metadata::MemberDef::node_id) != 0) return {};
    return make_error(Errc::conflict, "this node was removed from the cluster again before the join was complete; try "
                                      "again");
  }
  LocalState state = env_.state();
  state.joining_as.clear();
  state.joining_cluster.clear();
  if (auto put = env_.put_state(std::move(state)); !put) return put;
  return make_error(Errc::conflict, "the node that admitted this one was reset during the join; try again");
}

/// Asks `target`, of that cluster, to take this node in under a new identity, then becomes that.
void Operations::enter(const std::string& target, const std::string& cluster_id, NodeType type,
                       const Former& former, Done done) {
  if (auto begun = begin_join(cluster_id); !begun) return done(begun.error());
  const JoinRequest request{env_.self_name(), env_.state().joining_as, type.ram, former.node_id, own_flags(),
                            former.keep != nullptr && !former.node_id.empty(), type.witness, options_.replaces_lost_identity && former.node_id.empty()};
  env_.ask(target, "member_join", to_json(request), options_.command_ms,
           [this, type, keep = former.keep, done = std::move(done)](Result<json::value> answer) {
             if (!answer) return done(answer.error());
             auto admission = admission_from_json(*answer);
             if (!admission) return done(admission.error());
             if (auto same = check_admission(*admission); !same) return done(same.error());
             LocalState state;
             state.node_id = env_.state().joining_as;
             state.cluster_id = admission->cluster_id;
             state.cluster_name = admission->cluster_name;
             state.ram = type.ram;
             state.witness = type.witness;
             state.members = admission->members;
             state.formerly = admission->formerly;
             state.founding = admission->founding;
             if (keep != nullptr) state.keep_store = keep;
             if (auto became = become(std::move(state)); !became) return done(became.error());
             done(std::string());
           });
}

// ---- leaving -------------------------------------------------------------------------------------------

void Operations::reset(bool force, Done done) {
  done = begin(force ? "force_reset" : "reset", std::move(done));
  if (!done) return;
  const auto finish = [this, done](Result<void> left) {
    if (left) left = start_anew();
    if (!left) return done(left.error());
    done(std::string());
  };
  if (force) return finish({});
  withdrawal_.leave(finish);
}

// ---- joining -------------------------------------------------------------------------------------------

void Operations::join(const std::string& target, NodeType type, Done done) {
  done = begin("join_cluster " + target, std::move(done));
  if (!done) return;
  if (target == env_.self_name())
    return done(make_error(Errc::invalid_argument,
                           "cannot_cluster_node_with_itself: cannot cluster node with itself: " + target,
                           warren::Cause::join_to_itself));
  env_.ask(target, "cluster_probe", {}, std::max(options_.probe_ms, options_.command_ms),  // the look-up may be slow
           [this, target, type, done = std::move(done)](Result<json::value> answer) {
             if (!answer) return done(unreachable(target, answer.error()));
             auto view = view_from_json(*answer);
             if (!view) return done(view.error());
             auto verdict = may_join(env_.state(), env_.self_name(), *view);
             if (!verdict) return done(verdict.error());
             if (*verdict == JoinVerdict::already_member)
               return done(std::string("The node is already a member of this cluster"));
             if (auto may = may_enter_as(type, env_.self_name(), *view); !may) return done(may.error());
             const bool leaves = !env_.state().alone();
             withdrawal_.leave([this, target, cluster = view->cluster_id, type, leaves, done](Result<void> left) {
               // Nobody lists us any more. Should the target be gone now, the former members may never be there again
               // to say so, and this node would wait for them at each start.
               if (left && leaves) left = start_anew();
               if (!left) return done(left.error());
               enter(target, cluster, type, {}, leaves ? explain_left(env_.self_name(), done) : done);
             });
           });
}

// ---- change of type ------------------------------------------------------------------------------------

void Operations::change_type(NodeType type, Done done) {
  done = begin("change_cluster_node_type", std::move(done));
  if (!done) return;
  auto verdict = may_change_type(env_.state(), type);
  if (!verdict) return done(verdict.error());
  if (*verdict == TypeVerdict::is_already)
    return done(std::string("Node type is already ") + type.name());
  probe(others(), [this, type, done = std::move(done)](Views answers) {
    for (const auto& answer : answers)
      if (runs_here(answer)) return change_type_through(answer.name, type, done);
    done(make_error(Errc::unavailable, "no_online_cluster_nodes: Could not find any online cluster nodes. If "
                                       "the cluster has changed, you can use the 'update_cluster_nodes' command."));
  });
}

/// The node comes back as another member of the same name: what it voted is lost with its memory or disc.
void Operations::change_type_through(const std::string& through, NodeType type, Done done) {
  const std::string old_id = env_.state().node_id;
  if (type.holds_copies() || env_.state().ram) return enter(through, env_.state().cluster_id, type, {old_id}, std::move(done));
  env_.start_quietly([this, through, type, old_id, done = std::move(done)](Result<void> started) {
    if (!started) return done(started.error());
    const auto queues = env_.queues_with_messages();
    const auto stop = [this, done](Result<std::string> result) {
      env_.stop_quietly([done, result = std::move(result)]() mutable { done(std::move(result)); });
    };
    if (!queues.empty()) {
      std::string names;
      for (const auto& name : queues) names += (names.empty() ? "" : ", ") + name;
      return stop(make_error(Errc::conflict, std::string(type.ram ? "a RAM node" : "a witness") + " keeps no messages on disc, and "
                                             "these queues hold some here: " + names + ". Consume, move or delete them first."));
    }
    if (auto begun = begin_join(env_.state().cluster_id); !begun) return stop(begun.error());
    const JoinRequest request{env_.self_name(), env_.state().joining_as, type.ram, old_id, own_flags(), false, type.witness};
    env_.ask(through, "member_join", to_json(request), options_.command_ms,
             [this, type, stop, done](Result<json::value> answer) {
               auto admission = answer ? admission_from_json(*answer) : Result<Admission>(answer.error());
               if (!admission) return stop(admission.error());
               if (auto same = check_admission(*admission); !same) return stop(same.error());
               env_.stop_quietly([this, type, done, admission = std::move(*admission)] {
                 LocalState state;
                 state.node_id = env_.state().joining_as;
                 state.cluster_id = admission.cluster_id;
                 state.cluster_name = admission.cluster_name;
                 state.ram = type.ram;
                 state.witness = type.witness;
                 state.members = admission.members;
                 state.founding = admission.founding;
                 if (auto became = become(std::move(state)); !became) return done(became.error());
                 done(std::string());
               });
             });
  });
}

void Operations::rebuild(Done done, const char* keep) {
  done = begin("rebuild from the other members", std::move(done));
  if (!done) return;
  probe(others(), [this, keep, done = std::move(done)](Views answers) {
    const LocalState& self = env_.state();
    std::string failures;
    for (const auto& answer : answers) {
      if (runs_here(answer) && (lists_us(answer.view->members) || lists_successor(self, *answer.view)))
        return enter(answer.name, self.cluster_id, self.witness ? self.type() : NodeType(), {self.node_id, keep}, done);
      failures += fmt::format("{}{}: {}", failures.empty() ? "" : "; ", answer.name,
                              answer.view ? "its broker is stopped" : answer.failure);
    }
    done(make_error(Errc::unavailable, "no other member could help: " + failures));
  });
}

// ---- the rest ------------------------------------------------------------------------------------------

void Operations::update_nodes(const std::string& seed, Done done) {
  done = begin("update_cluster_nodes", std::move(done));
  if (!done) return;
  env_.ask(seed, "cluster_probe", {}, std::max(options_.probe_ms, options_.command_ms),
           [this, seed, done = std::move(done)](Result<json::value> answer) {
             if (!answer) return done(unreachable(seed, answer.error()));
             auto view = view_from_json(*answer);
             if (!view) return done(view.error());
             if (!lists_us(view->members) || view->cluster_id != env_.state().cluster_id)
               return done(inconsistent(env_.self_name(), seed));
             LocalState state = env_.state();
             state.members = view->members;
             if (auto put = env_.put_state(std::move(state)); !put) return done(put.error());
             done(std::string());
           });
}

void Operations::form(const std::vector<std::string>& configured, NodeType type, Done done) {
  std::vector<std::string> names = configured;
  std::ranges::sort(names);
  form(PeerSource{[names](const PeerSource::Found& found) { found(names); }}, type, std::move(done));
}

void Operations::form(PeerSource source, NodeType type, Done done) {
  if (env_.state().founded()) return done(std::string());
  done = begin("first start", std::move(done));
  if (!done) return;
  form_round(std::make_shared<FirstStart>(FirstStart{std::move(source), type, type.witness ? -1 : options_.retries,
                                                     std::move(done), options_.founding_wait_ms == 0}));
}

void Operations::form_round(const std::shared_ptr<FirstStart>& start) {
  start->source.find([this, start](Result<std::vector<std::string>> names) {
    if (names) return probe(peers_to_ask(*names, env_.self_name()), std::bind_front(&Operations::form_step, this, start, *names));
    if (names.error().code == Errc::invalid_argument) return start->done(names.error());
    env_.say_of_round("peer discovery: " + names.error().text);
    form_again(start, "found no peers: " + names.error().text);
  });
}

/// The rounds of the founder's wait do not count as retries on any node, because that wait has its own limit.
void Operations::form_again(const std::shared_ptr<FirstStart>& start, const std::string& why, bool counts) {
  if (interrupted_ || (counts && start->retries_left-- == 0))
    return start->done(make_error(Errc::unavailable, "peer discovery gave up: this node " + why));
  env_.after(options_.retry_ms, [this, start] { form_round(start); });
}

void Operations::form_step(const std::shared_ptr<FirstStart>& start, const std::vector<std::string>& names, const Views& answers) {
  using Kind = DiscoveryStep::Kind;
  if (auto may = may_form_as(start->type, env_.self_name(), names); !may && !start->source.grows) return start->done(may.error());
  if (auto split = split_clusters(answers)) return start->done(make_error(Errc::conflict, *split));
  for (const PeerAnswer& answer : answers)  // The state file records the cluster, whose nodes may fall silent.
    if (answer.view && !answer.view->cluster_id.empty() && env_.state().joining_cluster.empty())
      if (auto noted = begin_join(answer.view->cluster_id); !noted) return start->done(noted.error());
  const DiscoveryFacts facts{!start->source.grows || complete(names, env_.self_name(), start->source.size_hint),
                             !env_.state().joining_cluster.empty(), start->is_wait_over};
  // A source names the founder first. Nodes that sort before it are asked, but must not found a cluster.
  std::vector<std::string> candidates = names;
  std::erase_if(candidates, [&names](const std::string& name) { return name < names.front(); });
  const auto step = next_discovery_step(candidates, env_.self_name(), !start->type.holds_copies(), answers, facts);
  env_.say_of_round("peer discovery: this node " + step.text);
  if (step.kind == Kind::found) {
    const auto put = env_.put_state(as_founder(env_.state(), env_.self_name(), env_.new_id(), options_.wall_ms(), answers));
    return put ? start->done(std::string()) : start->done(put.error());
  }
  if (step.kind == Kind::await_answers && options_.founding_wait_ms > 0 && !std::exchange(start->has_wait_begun, true))
    env_.after(options_.founding_wait_ms, [start] { start->is_wait_over = true; });
  if (step.kind != Kind::join) return form_again(start, step.text, step.kind == Kind::wait);
  const NodeView& target = *std::ranges::find(answers, step.target, &PeerAnswer::name)->view;
  const Done then = [this, start, step](Result<std::string> entered) {
    if (entered) return start->done(std::string());
    env_.say_of_round("peer discovery: " + step.target + " refused this node: " + entered.error().text);
    form_again(start, "could not join " + step.target + ": " + entered.error().text,
               !options_.replaces_lost_identity || entered.error().code != Errc::unavailable);
  };
  if (auto may = may_enter_as(start->type, env_.self_name(), target); !may) return then(may.error());
  enter(step.target, target.cluster_id, start->type, {}, then);
}

void Operations::rejoin(const std::string& target, const std::string& cluster_id, Done done, Cause cause) {
  const bool forced = cause == Cause::force_boot;
  done = begin("join " + target + (forced ? " after force_boot" : " after a removal"), std::move(done));
  const NodeType type = forced && !env_.state().witness ? NodeType() : env_.state().type();
  if (done) enter(target, cluster_id, type, {forced ? env_.state().node_id : "", kKeptStore}, std::move(done));
}

/// The list as a member that runs has it: whoever we knew may have gone, or come back under another id, and
/// then nobody would ever tell us. Who is not on it may still be counted, and stays until the catalogue is here.
Result<void> Operations::learn(std::vector<metadata::MemberDef> now) {
  LocalState state = env_.state();
  for (auto& member : state.members) {
    const bool there = std::any_of(now.begin(), now.end(), [&](const auto& other) {
      return other.id == member.id || other.name == member.name;
    });
    if (!there) now.push_back(std::move(member));
  }
  state.members = std::move(now);
  if (state == env_.state()) return {};
  return env_.put_state(std::move(state));
}

/// A member of our cluster that runs and knows us settles it. One that runs in another cluster but is, by
/// its id, the member we know went on without us. A stranger under a member's name says nothing.
void Operations::check_membership(Done done) {
  if (env_.state().alone()) return done(std::string());
  constexpr int kTries = 10;  // more than an election takes
  check_membership(kTries, "", std::move(done));
}

static std::optional<raft::LogEnd> log_end_of(const NodeView& view) {
  return view.copy && view.copy->known ? std::optional(view.copy->end) : std::nullopt;
}

void Operations::check_membership(int tries, std::string said_no, Done done) {
  probe(others(), [this, tries, said_no = std::move(said_no), done = std::move(done)](Views answers) {
    const LocalState& self = env_.state();
    if (const PeerAnswer* old = member_in_the_way(self, answers)) {
      if (interrupted_) return done(make_error(Errc::unsupported, old->failure));
      env_.say_of_round(fmt::format("leaves its data as they are, and waits until {} is stopped or upgraded: {}", old->name,
                                    old->failure));
      constexpr Millis kLookAgainMs = 2'000;
      return env_.after(kLookAgainMs, [this, tries, said_no, done] { check_membership(tries, said_no, done); });
    }
    std::string agrees, disagrees = said_no, gone_on, text = "no other member answers";
    bool both = false, unsure = false;
    std::size_t agreeing_discs = 0, disagreeing = 0;
    std::vector<metadata::MemberDef> now;
    std::optional<raft::LogEnd> newest_agreeing, newest_disagreeing;
    for (const auto& answer : answers) {
      text += fmt::format("; {}: {}", answer.name, answer.view ? "its broker is stopped" : answer.failure);
      if (!answer.view) continue;
      const auto& list = answer.view->members;
      const bool member = std::any_of(self.members.begin(), self.members.end(), [&](const auto& known) {
        return known.node_id == answer.view->node_id;
      });
      const bool same = answer.view->cluster_id == self.cluster_id;
      // Who went on without us says so also while its broker is stopped or not up yet: what is left must not become a
      // second cluster meanwhile.
      const bool earlier = std::ranges::count(self.formerly, answer.view->cluster_id) != 0;  // it has yet to follow
      if (!same && member && !earlier) gone_on = answer.name, both = both_went_on(self, *answer.view);
      if (!same || !answer.view->app_running) continue;
      // Who hears of no leader may not have heard of us either; its word against ours would end a cluster of two.
      if (!lists_us(list)) {
        if (answer.view->led) disagrees = answer.name;
        if (answer.name == disagrees) newest_disagreeing = std::max(newest_disagreeing, log_end_of(*answer.view));
        ++disagreeing;
        unsure = true;
        continue;
      }
      if (auto fit = flags_fit(own_flags(), answer.view->flags); !fit) return done(fit.error());
      if (answer.name == disagrees) disagrees.clear();
      agrees = answer.name;
      agreeing_discs += answer.view->ram ? 0 : 1;
      newest_agreeing = std::max(newest_agreeing, log_end_of(*answer.view));
      now = list;
    }
    // A member that is cut off may have missed the join. It cannot know of a removal that the other one's log lacks.
    if (tries <= 1 && newest_disagreeing && newest_disagreeing <= newest_agreeing) disagrees.clear();
    // A member whose disc hangs stays behind for longer than these tries.
    if (tries <= 1 && agreeing_discs > std::max<std::size_t>(disagreeing, 1)) disagrees.clear();
    // Where members differ one is behind: with this node's join, or with its dismissal.
    const bool differ = !agrees.empty() && !disagrees.empty();
    if (!disagrees.empty() && (!differ || tries <= 1)) return done(removal_error(self, env_.self_name(), disagrees));
    if (!agrees.empty() && !differ) {
      const auto put = learn(std::move(now));
      return put ? done(agrees) : done(put.error());
    }
    if ((unsure || differ) && tries > 1)
      return env_.after(options_.retry_ms, [this, tries, disagrees, done] { check_membership(tries - 1, disagrees, done); });
    if (!gone_on.empty())
      return done(both ? two_histories(env_.self_name(), gone_on) : left_behind(self, env_.self_name(), gone_on));
    done(make_error(Errc::unavailable, text));
  });
}

void Operations::ask_for_members(const std::set<std::string>& also,
                                 std::function<void(std::vector<metadata::MemberDef>)> done) {
  std::set<std::string> names = also;
  for (auto& name : others()) names.insert(std::move(name));
  probe({names.begin(), names.end()}, [this, done = std::move(done)](const Views& answers) {
    std::vector<metadata::MemberDef> all;
    for (const auto& answer : answers) {
      if (!answer.view || answer.view->cluster_id != env_.state().cluster_id || !lists_us(answer.view->members)) continue;
      for (const auto& member : answer.view->members)
        if (std::find(all.begin(), all.end(), member) == all.end()) all.push_back(member);
    }
    done(std::move(all));
  });
}

}  // namespace warren::membership
