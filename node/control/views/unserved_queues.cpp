#include "node/control/views/unserved_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/transport/calls/call_args.h"
#include "node/control/row_mergers.h"
#include "node/stats/copy_counts.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::size_t kCopiesAskedAtOnce = 128;

/// Asks for one batch of queues after the other. When `warren.status_timeout` has passed, only
/// this node's copies are read, so that many queues do not prolong the call.
class UnservedListing : public std::enable_shared_from_this<UnservedListing> {
 public:
  UnservedListing(AdminCall call, std::vector<metadata::QueueUid> queues, json::object result)
      : call_(std::move(call)), queues_(std::move(queues)), result_(std::move(result)) {
    if (!result_.contains("silent_members")) result_["silent_members"].emplace_array();
  }

  void begin_batch() {
    batch_end_ = std::min(queues_.size(), next_ + kCopiesAskedAtOnce);
    best_.clear();
    json::array uids;
    std::set<std::uint64_t> holders;
    for (std::size_t i = next_; i < batch_end_; ++i) {
      const auto* def = call_.broker().catalogue().find_queue(queues_[i]);
      if (def == nullptr || !def->moves()) continue;
      uids.emplace_back(def->uid);
      holders.insert(def->replicas.begin(), def->replicas.end());
      if (const auto own = copy_counts(*call_.app, def->uid))
        offer(def->uid, {*own, call_.node.settings().node_name});
    }
    const std::vector<std::string> members = members_to_ask(holders);
    if (members.empty() || call_.node.loop().steady_ms() >= ask_until_) return show_batch();
    json::object args;
    args["uids"] = std::move(uids);
    call_.node.cluster().ask_members(
        members, "member_copy_counts", args, limit_,
        [self = shared_from_this()](const std::vector<transport::NodeAnswer>& all) {
          for (const auto& one : all) self->take(one);
          self->show_batch();
        });
  }

 private:
  struct Copy {
    CopyCounts counts;
    std::string node;
  };

  json::array& silent() { return result_["silent_members"].as_array(); }

  bool answers(const metadata::MemberDef& member) {
    return call_.app->group()->standings().can(raft::NodeId(member.id), membership::Ability::run) &&
           std::ranges::count(silent(), json::value(member.name)) == 0;
  }

  std::vector<std::string> members_to_ask(const std::set<std::uint64_t>& holders) {
    std::vector<std::string> names;
    for (const std::uint64_t id : holders) {
      const auto* member = call_.broker().catalogue().find_member(id);
      if (member != nullptr && raft::NodeId(id) != call_.app->group()->self() && answers(*member))
        names.push_back(member->name);
    }
    return names;
  }

  /// Only committed entries are applied, so the highest index is the latest state.
  void offer(metadata::QueueUid uid, Copy copy) {
    const auto [at, is_first] = best_.try_emplace(uid);
    if (is_first || copy.counts.applied > at->second.counts.applied) at->second = std::move(copy);
  }

  void take(const transport::NodeAnswer& one) {
    if (!one.answer) {
      // A member of an earlier release lacks the method, but answers other questions.
      if (one.answer.error().code != Errc::unsupported) silent().emplace_back(one.node_name);
      return;
    }
    for (const json::object& row : one.answer->rows) {
      const auto count = [&row](const char* key) {
        return static_cast<std::uint64_t>(
            std::max<std::int64_t>(0, transport::number_arg(row, key, 0)));
      };
      offer(count("uid"),
            {{count("applied"), count("messages"), count("bytes"), count("consuming_nodes")},
             one.node_name});
    }
  }

  void show_batch() {
    call_.node.loop().background_tasks().add("list_queues", [self = shared_from_this()] {
      if (self->call_.sink->closed() || !self->call_.goes_on()) return false;
      if (self->next_ < self->batch_end_) {
        self->show(self->queues_[self->next_++]);
        return true;
      }
      self->next_ == self->queues_.size() ? self->finish() : self->begin_batch();
      return false;
    });
  }

  void show(metadata::QueueUid uid) {
    const auto& catalogue = call_.broker().catalogue();
    const auto* def = catalogue.find_queue(uid);
    if (def == nullptr) return;
    const auto* leader = catalogue.find_member(serving_member(call_.broker(), *def));
    // A leader that answers was elected after the rows were gathered, and is not missing.
    const bool is_missing = leader != nullptr && (!def->moves() || !answers(*leader));
    json::object row = down_row(call_.node, *def, is_missing ? leader->name : "");
    const auto best = best_.find(uid);
    if (best == best_.end() || best->second.counts.messages == 0) {
      ++unknown_;
    } else {
      ++estimated_;
      put_estimate(row, best->second);
    }
    call_.sink->row(row);
  }

  /// A copy does not know which messages the clients hold, so all of them count as ready.
  static void put_estimate(json::object& row, const Copy& copy) {
    row["counts"] = "estimated";
    row["counted_on"] = copy.node;
    for (const char* key : {"messages", "messages_ready"}) row[key] = copy.counts.messages;
    for (const char* key : {"message_bytes", "message_bytes_ready"}) row[key] = copy.counts.bytes;
    if (copy.counts.consuming_nodes != 0) row["consumers"] = copy.counts.consuming_nodes;
  }

  void finish() {
    if (silent().empty()) result_.erase("silent_members");
    if (estimated_ + unknown_ != 0)
      result_["warnings"].emplace_array().emplace_back(
          fmt::format("some queues are unavailable; the counts of {} are estimated from a copy, "
                      "and those of {} are unknown (see the column 'counts')",
                      estimated_, unknown_));
    call_.sink->done(result_);
  }

  const AdminCall call_;
  const std::vector<metadata::QueueUid> queues_;
  json::object result_;
  const Millis limit_{call_.node.settings().cluster.status_timeout_ms};
  const Millis ask_until_{call_.node.loop().steady_ms() + limit_};
  std::size_t next_{0}, batch_end_{0};
  std::map<metadata::QueueUid, Copy> best_;  ///< of the current batch
  std::uint64_t estimated_{0}, unknown_{0};
};

class EstimatingSink final : public transport::CallSink {
 public:
  explicit EstimatingSink(AdminCall call) : call_(std::move(call)) {}

  bool row(const json::object& row) override {
    if (transport::text_arg(row, "counts") != "unknown") return call_.sink->row(row);
    if (const auto* def = call_.broker().catalogue().find_queue(transport::text_arg(row, "vhost"),
                                                                transport::text_arg(row, "name")))
      held_.push_back(def->uid);
    return true;
  }
  void done(const json::value& result) override {
    if (held_.empty()) return call_.sink->done(result);
    list_unserved_queues(call_, std::move(held_), result.as_object());
  }
  void fail(Errc code, std::string text) override { call_.sink->fail(code, std::move(text)); }
  bool closed() const override { return call_.sink->closed(); }
  Millis deadline_ms() const override { return call_.sink->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return call_.sink->peer(); }

 private:
  const AdminCall call_;
  std::vector<metadata::QueueUid> held_;
};

}  // namespace

void list_unserved_queues(const AdminCall& call, std::vector<metadata::QueueUid> queues,
                          json::object result) {
  std::make_shared<UnservedListing>(call, std::move(queues), std::move(result))->begin_batch();
}

AdminCall with_estimated_counts(AdminCall call) {
  call.sink = std::make_shared<EstimatingSink>(call);
  return call;
}

void member_copy_counts(AdminCall& call) {
  const auto* uids = call.args.if_contains("uids");
  if (uids == nullptr || !uids->is_array())
    return call.sink->fail(Errc::invalid_argument, "'uids' is not a list");
  call.in_slices("member_copy_counts", [next = std::size_t{0}](const AdminCall& asked) mutable {
    const json::array& all = asked.args.at("uids").get_array();
    if (next == all.size()) return false;
    boost::system::error_code invalid;
    const auto uid = all[next++].to_number<metadata::QueueUid>(invalid);
    if (const auto counts = invalid ? std::nullopt : copy_counts(*asked.app, uid))
      asked.sink->row({{"uid", uid},
                       {"applied", counts->applied},
                       {"messages", counts->messages},
                       {"bytes", counts->bytes},
                       {"consuming_nodes", counts->consuming_nodes}});
    return true;
  });
}

}  // namespace warren::server
