// `repair_queue` for a queue with several copies and no leader. cluster/replica/copy_salvage.h has
// the decision.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/plumbing/json_reader.h"
#include "cluster/replica/copy_salvage.h"
#include "node/app/app.h"
#include "node/app/data_repair.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/repair/admin_damage.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {
namespace {

namespace json = boost::json;
using replica::CopyRemains;
using OnSalvageStep = std::function<void(Result<json::object>)>;

json::object encode_remains(const CopyRemains& copy) {
  return {{"term", copy.end.term},
          {"index", copy.end.index},
          {"promised", copy.promised},
          {"holes", json::value_from(copy.holes)},
          {"has_checkpoint", copy.has_checkpoint},
          {"is_closed", copy.is_closed},
          {"may_recover", copy.may_recover}};
}

CopyRemains decode_remains(const json::object& fields) {
  CopyRemains copy{{number_in(fields, "term"), number_in(fields, "index")},
                   number_in(fields, "promised"),
                   {},
                   flag_in(fields, "has_checkpoint"),
                   flag_in(fields, "is_closed"),
                   flag_in(fields, "may_recover")};
  if (const json::value* holes = fields.if_contains("holes"))
    if (auto indexes = json::try_value_to<std::vector<raft::Index>>(*holes))
      copy.holes = std::move(*indexes);
  return copy;
}

// ---- each node's part ---------------------------------------------------------------------------

void await_reopening(const AdminCall& call, metadata::QueueUid uid, const OnSalvageStep& done) {
  constexpr Millis kAgainMs = 20;
  if (!call.goes_on()) return;
  if (call.app->group()->repair().copies().closed(uid) == nullptr) return done(json::object{});
  later(call.node, call.sink, kAgainMs, [call, uid, done] { await_reopening(call, uid, done); });
}

/// A dry run only reports the copy. The other steps carry the report to which the operator agreed.
void run_salvage_step(const AdminCall& call, const json::object& step, const OnSalvageStep& done) {
  const auto* def = call.broker().catalogue().find_queue(number_in(step, "uid"));
  if (def == nullptr) return done(make_error(Errc::not_found, "the queue has been deleted"));
  DataRepair& repair = call.app->group()->repair();
  replica::CopySalvage salvage(repair.copies());
  if (flag_in(step, "dry_run")) return done(encode_remains(salvage.remains(def->uid)));
  if (flag_in(step, "prepares")) {
    if (salvage.remains(def->uid).end.index != 0)
      call.app->queue_groups().members().expect_lost_tail(def->uid);
    return done(json::object{});
  }
  call.node.loop().want_turn();
  if (flag_in(step, "survives"))
    return repair.queues().salvage(*def, decode_remains(step), [done](const Result<void>& result) {
      result ? done(json::object{}) : done(result.error());
    });
  const auto given_up =
      salvage.give_up(def->uid, decode_remains(step),
                      {number_in(step, "survivor_term"), number_in(step, "survivor_index")});
  given_up ? await_reopening(call, def->uid, done) : done(given_up.error());
}

// ---- the node that is asked ---------------------------------------------------------------------

/// The survivor changes its log last, so the command can be repeated after an interruption.
class QueueSalvage : public std::enable_shared_from_this<QueueSalvage> {
 public:
  QueueSalvage(AdminCall call, const metadata::QueueDef& def,
               std::function<void(AdminCall&)> otherwise)
      : call_(std::move(call)), uid_(def.uid), otherwise_(std::move(otherwise)) {
    for (const auto* list : {&def.replicas, &*def.leaving})
      for (const std::uint64_t id : *list)
        if (const auto* member = call_.broker().catalogue().find_member(id))
          nodes_.push_back(member->name);
  }

  void survey() {
    if (copies_.size() == nodes_.size()) return decide();
    const std::string& node = nodes_[copies_.size()];
    ask(node, {{"dry_run", true}}, call_.node.settings().cluster.status_timeout_ms,
        [this, node](const Result<json::object>& answer) {
          if (!answer) silent_.push_back(fmt::format("{} ({})", node, answer.error().text));
          copies_.push_back(answer ? decode_remains(*answer) : CopyRemains{});
          survey();
        });
  }

 private:
  /// This object lives until `then` has run, which it does only while the call goes on.
  void ask(const std::string& node, json::object step, Millis limit, OnSalvageStep then) {
    if (!call_.goes_on()) return;
    step["uid"] = uid_;
    const OnSalvageStep done = [self = shared_from_this(),
                                then = std::move(then)](Result<json::object> answer) {
      if (self->call_.goes_on()) then(std::move(answer));
    };
    if (node == call_.node.settings().node_name) return run_salvage_step(call_, step, done);
    call_.node.cluster().ask_members(
        {node}, "member_salvage_copy", step, call_.within(limit),
        [done](const std::vector<transport::NodeAnswer>& answers) {
          const auto& answer = answers.front().answer;
          if (!answer) return done(answer.error());
          if (!answer->result.is_object())
            return done(make_error(Errc::corruption, "the answer is malformed"));
          done(answer->result.get_object());
        });
  }

  std::string obstacle(const Result<replica::SalvagePlan>& plan) const {
    if (!silent_.empty())
      return fmt::format(
          "a copy that does not answer may have the missing messages. Start its node, or remove "
          "the node with 'rabbitmqctl forget_cluster_node': {}",
          fmt::join(silent_, ", "));
    return plan ? std::string() : plan.error().text;
  }

  void decide() {
    // A node that has only just started is asked for the missing entries within this time.
    constexpr Millis kLastChanceMs = 1'500;
    const auto plan = replica::plan_salvage(copies_);
    if (!plan && plan.error().code == Errc::not_found) return otherwise_(call_);
    if (const std::string why = obstacle(plan); !why.empty())
      return call_.sink->fail(Errc::unavailable, why);
    plan_ = *plan;
    if (call_.flag("dry_run")) {
      send_rows("would be lost; acknowledged messages may come again", token());
      return call_.sink->done(
          {{"message", fmt::format("To go on from the copy on {}, type the same command with "
                                   "--token {} instead of --dry-run",
                                   nodes_[plan_.survivor], token())}});
    }
    if (call_.text("token") != token())
      return call_.sink->fail(Errc::conflict,
                              "messages will be lost, and a token for other messages is not "
                              "accepted: type the same command with --dry-run, which shows them "
                              "and prints the token");
    if (std::exchange(has_waited_, true)) return carry_out(0);
    copies_.clear();
    later(call_.node, call_.sink, kLastChanceMs, [self = shared_from_this()] { self->survey(); });
  }

  /// Goes round the copies, and begins and ends with the survivor. It is prepared first, because
  /// it may be elected as soon as the others have given up.
  void carry_out(std::size_t turn) {
    constexpr Millis kLongestStepMs = 3'600'000;
    if (turn > nodes_.size()) {
      send_rows("lost", {});
      return await_leaders(call_.node, {uid_}, [sink = call_.sink] {
        sink->done({{"message", "The queue goes on without these messages"}});
      });
    }
    const std::size_t at = (plan_.survivor + turn) % nodes_.size();
    json::object step = encode_remains(copies_[at]);
    step["prepares"] = turn == 0;
    step["survives"] = at == plan_.survivor;
    step["survivor_term"] = copies_[plan_.survivor].end.term;
    step["survivor_index"] = copies_[plan_.survivor].end.index;
    ask(nodes_[at], std::move(step), kLongestStepMs,
        [this, turn, at](const Result<json::object>& answer) {
          // A running survivor may be elected early, and the other copies then follow it.
          const bool follows = !answer && answer.error().code == Errc::conflict && turn > 1 &&
                               at != plan_.survivor && !copies_[plan_.survivor].is_closed;
          if (answer || follows) return carry_out(turn + 1);
          call_.sink->fail(answer.error().code,
                           fmt::format("{}: {}. Type the same command with --dry-run again",
                                       nodes_[at], answer.error().text));
        });
  }

  std::string token() const {
    const CopyRemains& survivor = copies_[plan_.survivor];
    return fmt::format("{:08x}", crc32c(0, fmt::format("{} {} {} {} {}", uid_, survivor.end.term,
                                                       survivor.end.index, plan_.lost_tail,
                                                       fmt::join(survivor.holes, " "))));
  }

  void send_rows(const std::string& result, const std::string& shown_token) const {
    const CopyRemains& survivor = copies_[plan_.survivor];
    queue_logs::RepairPlan loss;
    for (const raft::Index entry : survivor.holes) loss.messages.push_back({entry});
    if (plan_.lost_tail != 0) loss.messages.push_back({survivor.end.index + 1});
    auto rows = loss_rows(call_.text("name"), loss, result, shown_token);
    if (plan_.lost_tail > 1)
      rows.back()["result"] =
          fmt::format("with the next {} entries: {}", plan_.lost_tail - 1, result);
    for (const json::object& row : rows) call_.sink->row(row);
  }

  AdminCall call_;
  const metadata::QueueUid uid_;
  const std::function<void(AdminCall&)> otherwise_;
  std::vector<std::string> nodes_;
  std::vector<CopyRemains> copies_;  ///< in the order of `nodes_`
  std::vector<std::string> silent_;
  replica::SalvagePlan plan_;
  bool has_waited_{false};
};

}  // namespace

void salvage_queue(const AdminCall& call, const metadata::QueueDef& def,
                   std::function<void(AdminCall&)> otherwise) {
  std::make_shared<QueueSalvage>(call, def, std::move(otherwise))->survey();
}

void member_salvage_copy(AdminCall& call) {
  if (call.sink->peer().role != "node")
    return call.sink->fail(Errc::permission_denied, "only nodes may call this method");
  run_salvage_step(call, call.args, [sink = call.sink](const Result<json::object>& answer) {
    answer ? sink->done(*answer) : sink->fail(answer.error());
  });
}

}  // namespace warren::server
