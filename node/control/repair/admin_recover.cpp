// force_recover: each queue that has permanently lost its majority continues with its most complete
// replica.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/placement/recovery_plan.h"
#include "node/access/patterns.h"
#include "node/app/app.h"
#include "node/app/data_repair.h"
#include "node/control/admin.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/repair/lost_queues.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using metadata::QueueUid;

constexpr std::size_t kLooks = 200;  // replicas examined in one step
constexpr Millis kPause = 1;
constexpr std::size_t kAwaited = 1'000;

json::value number(std::uint64_t value) { return static_cast<std::int64_t>(value); }

json::value number_or_null(std::optional<std::uint64_t> value) {
  return value ? number(*value) : json::value();
}

std::optional<std::uint64_t> messages_of_copy(const json::object& row) {
  return value_in(row, "messages").is_null() ? std::nullopt
                                             : std::optional(number_in(row, "messages"));
}

bool of_a_node(const AdminCall& call) {
  if (call.sink->peer().role == "node") return true;
  call.sink->fail(Errc::permission_denied, "only nodes may call this method");
  return false;
}

// ---- each node's part ---------------------------------------------------------------------------

using Reports = std::map<QueueUid, std::vector<CopyReport>>;

/// Finds the local replicas whose group has no leader, a few at a time.
void find_leaderless(const AdminCall& call, QueueUid behind, std::shared_ptr<Reports> found,
                     std::function<void()> then) {
  if (!call.goes_on()) return;
  auto& members = call.app->queue_groups().members();
  for (std::size_t n = 0; n < kLooks; ++n) {
    behind = members.next_to_look_at(call.broker().queues().leaderless(), behind);
    if (behind == 0) return then();
    if (const auto* closed = call.app->group()->repair().copies().closed(behind)) {
      CopyReport damaged;  // without voters, so that it is never chosen
      damaged.node = call.node.settings().node_name;
      damaged.end = closed->survey.end;
      damaged.lost = true;
      (*found)[behind].push_back(std::move(damaged));
      continue;
    }
    const auto copy = members.without_leader(behind);
    if (!copy) continue;
    (*found)[behind].push_back({call.node.settings().node_name, copy->end, copy->committed,
                                copy->messages, copy->rest.voters, copy->rest.gone.size(),
                                copy->rest.lost});
  }
  later(call.node, call.sink, kPause,
        [call, behind, found = std::move(found), then = std::move(then)]() mutable {
          find_leaderless(call, behind, found, std::move(then));
        });
}

void member_leaderless_copies(AdminCall& call) {
  if (!of_a_node(call)) return;
  auto found = std::make_shared<Reports>();
  find_leaderless(call, 0, found, [call, found] {
    call.in_slices("leaderless_copies", [found](const AdminCall& asked) {
      if (found->empty()) return false;
      const auto queue = found->extract(found->begin());
      for (const CopyReport& copy : queue.mapped())
        asked.sink->row({{"uid", number(queue.key())},
                         {"term", number(copy.end.term)},
                         {"index", number(copy.end.index)},
                         {"committed", number(copy.committed)},
                         {"messages", number_or_null(copy.messages)},
                         {"voters", number(copy.voters)},
                         {"gone", number(copy.gone)},
                         {"lost", copy.lost}});
      return true;
    });
  });
}

Result<void> take_copy_over(const AdminCall& call, QueueUid uid, raft::LogEnd end) {
  const auto* def = call.broker().catalogue().find_queue(uid);
  auto done = call.app->queue_groups().members().take_over(uid, end);
  if (done && def != nullptr)
    call.node.log().warning(
        LogArea::queue,
        "force_recover: queue '{}' in vhost '{}' continues with this node's copy, which ends at "
        "index {} of term {}; messages that only the lost copies had are lost",
        def->name, def->vhost, end.index, end.term);
  call.node.loop().want_turn();
  return done;
}

void member_recover_copy(AdminCall& call) {
  if (!of_a_node(call)) return;
  const auto done = take_copy_over(call, number_in(call.args, "uid"),
                                   {number_in(call.args, "term"), number_in(call.args, "index")});
  done ? call.sink->done(json::object{}) : call.sink->fail(done.error());
}

// ---- the node that is asked ---------------------------------------------------------------------

/// One call of force_recover, from the first question to the last answer.
class Recovery : public std::enable_shared_from_this<Recovery> {
 public:
  explicit Recovery(const AdminCall& call) : call_(call), reports_(std::make_shared<Reports>()) {}

  void run() {
    find_leaderless(call_, 0, reports_, [self = shared_from_this()] { self->ask_others(); });
  }

 private:
  Millis limit() const { return call_.within(call_.node.settings().cluster.status_timeout_ms); }

  void ask_others() {
    answered_.insert(call_.node.settings().node_name);
    // A member examines each of its replicas, and may have to report all of them.
    const Millis longest = call_.node.settings().cluster.status_timeout_ms +
                           static_cast<Millis>(call_.broker().queues().replicated_count());
    // Half of the caller's time is kept for the recovery itself.
    const Millis wait = call_.within(2 * longest) / 2;
    call_.node.cluster().ask_members(
        call_.node.cluster().other_names(), "member_leaderless_copies", {}, wait,
        [self = shared_from_this()](const std::vector<transport::NodeAnswer>& answers) {
          for (const auto& one : answers) self->take(one);
          self->choose(0);
        });
  }

  void take(const transport::NodeAnswer& one) {
    if (!one.answer) return;
    answered_.insert(one.node_name);
    for (const json::object& row : one.answer->rows) {
      const json::value* lost = row.if_contains("lost");
      (*reports_)[number_in(row, "uid")].push_back(
          {one.node_name,
           {number_in(row, "term"), number_in(row, "index")},
           number_in(row, "committed"),
           messages_of_copy(row),
           number_in(row, "voters"),
           number_in(row, "gone"),
           lost != nullptr && *lost == true});
    }
  }

  /// Chooses the copies of the queues behind this one, a few at a time.
  void choose(QueueUid behind) {
    if (call_.node.app() != call_.app)
      return call_.sink->fail(Errc::unavailable, "the broker on this node was stopped");
    const std::string from = call_.text("from");
    auto at = reports_->upper_bound(behind);
    for (std::size_t n = 0; n < kLooks && at != reports_->end(); ++n, ++at) {
      const auto& [uid, copies] = *at;
      behind = uid;
      const auto* def = call_.broker().catalogue().find_queue(uid);
      if (def == nullptr || !patterns_.matches(call_.text("vhost_pattern", ".*"), def->vhost) ||
          !patterns_.matches(call_.text("queue", ".*"), def->name))
        continue;
      std::vector<std::string> holders;
      for (const auto* list : {&def->replicas, &*def->leaving})
        for (const std::uint64_t id : *list)
          if (const auto* member = call_.broker().catalogue().find_member(id))
            holders.push_back(member->name);
      const auto choice = choose_copy(copies, holders, answered_);
      if (choice && (from.empty() || (choice->copy != nullptr && choice->copy->node == from)))
        waiting_.emplace_back(uid, *choice);
    }
    if (at != reports_->end())
      return later(call_.node, call_.sink, 0,
                   [self = shared_from_this(), behind] { self->choose(behind); });
    token_ = plan_token(waiting_);
    if (call_.flag("dry_run") || token_.empty() || call_.text("token") == token_) return next();
    call_.sink->fail(
        Errc::conflict,
        call_.text("token").empty()
            ? "messages may be lost: type the same command with --dry-run, which shows them and "
              "prints the token that the command needs"
            : "this token was printed for other queues, or they or their copies have changed "
              "since: type the same command with --dry-run again");
  }

  /// Recovers one queue after the other, and sends a row for each.
  void next() {
    if (waiting_.empty())
      return await_leaders(call_.node, std::move(recovered_),
                           [self = shared_from_this()] { self->end(); });
    const QueueUid uid = waiting_.back().first;
    const Choice choice = std::move(waiting_.back().second);
    waiting_.pop_back();
    if (!choice.obstacle.empty() || call_.flag("dry_run")) {
      tell(uid, choice.copy, choice.obstacle, true);
      return later(call_.node, call_.sink, 0, [self = shared_from_this()] { self->next(); });
    }
    const auto done = [self = shared_from_this(), uid,
                       copy = choice.copy](const Result<void>& result) {
      if (result && self->recovered_.size() < kAwaited) self->recovered_.push_back(uid);
      self->tell(uid, copy, result ? std::string() : result.error().text, false);
      self->next();
    };
    if (choice.copy->node == call_.node.settings().node_name) {
      if (call_.node.app() != call_.app)
        return call_.sink->fail(Errc::unavailable, "the broker on this node was stopped");
      const auto result = take_copy_over(call_, uid, choice.copy->end);
      return later(call_.node, call_.sink, 0, [done, result] { done(result); });
    }
    call_.node.cluster().ask_members({choice.copy->node}, "member_recover_copy",
                                     {{"uid", number(uid)},
                                      {"term", number(choice.copy->end.term)},
                                      {"index", number(choice.copy->end.index)}},
                                     limit(),
                                     [done](const std::vector<transport::NodeAnswer>& answers) {
                                       const auto& answer = answers.front().answer;
                                       done(answer ? Result<void>() : Result<void>(answer.error()));
                                     });
  }

  void end() {
    if (failed_ > 0)
      return call_.sink->fail(
          Errc::unavailable,
          fmt::format("{} queues without a leader {} recovered: see the column result", failed_,
                      call_.flag("dry_run") ? "cannot be" : "were not"));
    if (!told_)
      return call_.sink->done({{"message", "No such queue has lost the majority of its copies"}});
    if (!call_.flag("dry_run")) return call_.sink->done(json::object{});
    call_.sink->done({{"message", fmt::format("To recover them, type the same command with "
                                              "--token {} instead of --dry-run",
                                              token_)}});
  }

  void tell(QueueUid uid, const CopyReport* copy, const std::string& obstacle, bool dry) {
    const auto* def =
        call_.node.app() == call_.app ? call_.broker().catalogue().find_queue(uid) : nullptr;
    if (def == nullptr) return;
    told_ = true;
    failed_ += obstacle.empty() ? 0 : 1;
    const CopyReport none;
    const CopyReport& shown = copy == nullptr ? none : *copy;
    const std::string result =
        !obstacle.empty()
            ? "error: " + obstacle
            : fmt::format("{} {}", dry ? "can go on" : "goes on", describe_recovery(shown));
    call_.sink->row({{"vhost", def->vhost},
                     {"name", def->name},
                     {"node", shown.node},
                     {"last_index", number(shown.end.index)},
                     {"last_term", number(shown.end.term)},
                     {"committed", number(shown.committed)},
                     {"messages", number_or_null(shown.messages)},
                     {"result", result},
                     {"token", dry && obstacle.empty() ? token_ : std::string()}});
  }

  AdminCall call_;
  access::Patterns patterns_;
  std::shared_ptr<Reports> reports_;
  std::set<std::string> answered_;
  std::vector<std::pair<QueueUid, Choice>> waiting_;
  std::vector<QueueUid> recovered_;  ///< the first ones, which are usable when the call returns
  std::string token_;                ///< identifies the initial plan
  std::size_t failed_{0};
  bool told_{false};  ///< there was something to recover
};

void force_recover(AdminCall& call) {
  for (const char* pattern : {"vhost_pattern", "queue"})
    if (auto valid = access::check_pattern(call.text(pattern, ".*")); !valid)
      return call.sink->fail(valid.error());
  const std::string from = call.text("from");
  if (!from.empty() && call.broker().catalogue().find_member(std::string_view(from)) == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("the cluster has no node '{}'", from));
  std::make_shared<Recovery>(call)->run();
}

/// For force_boot --dry-run. The broker may still wait at its start.
void force_boot_losses(AdminCall& call) {
  const App* app = call.node.member_app();
  if (app == nullptr || app->group() == nullptr)
    return call.sink->fail(Errc::unavailable, "the broker on this node is stopped");
  std::vector<std::string> staying = texts_in(call.args, "staying");
  for (const auto* queue :
       membership::queues_lost(app->broker().catalogue(), member_numbers(staying)))
    if (!call.sink->row(queue_name_row(*queue)))
      return call.sink->fail(Errc::exhausted, "the list of queues is too long for one answer");
  call.sink->done(json::object{});
}

}  // namespace

void add_recovery_methods(AdminTable& table) {
  table["force_boot_losses"] = reading(Needs::nothing, force_boot_losses);
  table["force_recover"] = {Needs::app, force_recover, Effect::changes_unless_dry_run};
  table["member_leaderless_copies"] = reading(Needs::app, member_leaderless_copies);
  table["member_recover_copy"] = {Needs::app, member_recover_copy, Effect::changes,
                                  Awaits::nothing};
}

}  // namespace warren::server
