#include "node/control/listings/row_mergers.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/control/listings/cluster_listing.h"
#include "node/control/timeline/event_listing.h"
#include "node/control/views/unserved_queues.h"
#include "node/queues/serving_member.h"
#include "node/stats/counter_sums.h"
#include "node/stats/name_filter.h"
#include "node/stats/ranking.h"

namespace warren::server {

namespace json = boost::json;

std::optional<std::set<metadata::QueueUid>> chosen_queues(const AdminCall& call) {
  std::set<metadata::QueueUid> uids;
  if (call.args.contains("name")) {
    if (const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name")))
      uids.insert(def->uid);
    return uids;
  }
  if (!call.args.contains("queue_uids")) return std::nullopt;
  for (const json::value& uid : array_in(call.args, "queue_uids"))
    if (const auto number = json::try_value_to<metadata::QueueUid>(uid)) uids.insert(*number);
  return uids;
}

namespace {

constexpr std::size_t kMergeStep = 64;  // objects that one step looks at

/// The name of the member that serves a queue; "" when there is none.
std::string serving_member_name(const AdminCall& call, const metadata::QueueDef* def) {
  if (def == nullptr) return "";
  const auto* member =
      call.broker().catalogue().find_member(serving_member(call.broker().queues(), *def));
  return member == nullptr ? "" : member->name;
}

/// When the call chooses some queues, only the members that serve them have rows.
MemberQuestion narrowed_to_chosen_queues(const AdminCall& call, MemberQuestion question) {
  const auto uids = chosen_queues(call);
  if (!uids) return question;
  std::set<std::string> homes;
  for (const metadata::QueueUid uid : *uids)
    homes.insert(serving_member_name(call, call.broker().catalogue().find_queue(uid)));
  std::erase_if(question.members, [&](const auto& name) { return !homes.contains(name); });
  return question;
}

/// Goes through the queues of one member after the other, in steps.
class MemberQueueWalk {
 public:
  explicit MemberQueueWalk(const AdminCall& call) : call_(call), walk_(call.vhosts()) {}

  /// Returns false after the member's last queue; the next call starts again.
  template <class Show>
  bool some(const metadata::MemberDef& member, const Show& show) {
    const bool more = walk_.some(call_.broker().catalogue(), &metadata::Vhost::queues, kMergeStep,
                                 [&](const auto&, const metadata::QueueDef& def) {
                                   if (serving_member(call_.broker().queues(), def) == member.id)
                                     show(def);
                                 });
    if (!more) walk_ = metadata::VhostWalk<>(call_.vhosts());
    return more;
  }

 private:
  const AdminCall& call_;
  metadata::VhostWalk<> walk_;
};

/// For all queues of some virtual hosts, or the one that `name` says.
class QueueMerger final : public RowMerger {
 public:
  explicit QueueMerger(const AdminCall& call) : RowMerger(call), unlisted_(call.vhosts()) {
    if (!call.flag("online") && !call.flag("offline") && !call.args.contains("name"))
      until_ = call.broker().catalogue().next_uid();
  }

  std::vector<MemberQuestion> questions(MemberQuestion to_all) override {
    auto* columns = to_all.args.if_contains("columns");
    if (until_ != 0 && columns != nullptr && columns->is_array() && !columns->get_array().empty())
      for (const char* needed : {"vhost", "name"}) columns->get_array().emplace_back(needed);
    return {narrowed_to_chosen_queues(call_, std::move(to_all))};
  }

  bool add(const json::object& row) override {
    return (until_ != 0 && was_shown(row)) || call_.sink->row(row);
  }

  bool stand_in(const metadata::MemberDef& member, const Error&) override {
    if (call_.flag("online")) return false;
    const auto show = [&](const metadata::QueueDef& def) {
      add(down_row(call_.node, def, member.name));
    };
    if (!call_.args.contains("name")) return of_silent_.some(member, show);
    const auto* def = call_.broker().catalogue().find_queue(call_.vhost(), call_.text("name"));
    if (def != nullptr && serving_member(call_.broker().queues(), *def) == member.id) show(*def);
    return false;
  }

  bool finish() override { return show_unlisted() || forget_some(); }

 private:
  /// Two members may both list a queue while its leadership moves.
  bool was_shown(const json::object& queue) {
    const auto* def =
        call_.broker().catalogue().find_queue(text_in(queue, "vhost"), text_in(queue, "name"));
    return def != nullptr && !shown_.insert(def->uid).second;
  }

  /// It may also be that no member lists it. Queues declared since the call began do not count.
  bool show_unlisted() {
    return until_ != 0 && unlisted_.some(call_.broker().catalogue(), &metadata::Vhost::queues,
                                         kMergeStep, [&](const auto&, const auto& def) {
                                           if (def.uid < until_ && !shown_.contains(def.uid))
                                             call_.sink->row(down_row(call_.node, def, ""));
                                         });
  }

  /// Freeing the uids of many queues at once would hold the loop.
  bool forget_some() {
    for (std::size_t n = 0; n < kMergeStep && !shown_.empty(); ++n) shown_.erase(shown_.begin());
    return !shown_.empty();
  }

  MemberQueueWalk of_silent_{call_};
  metadata::VhostWalk<> unlisted_;
  metadata::QueueUid until_{0};  ///< in a list of all queues, every queue below this uid is shown
  std::set<metadata::QueueUid> shown_;
};

/// For the queues of `names`. Each member is asked only for the queues that it serves.
class NamedQueueMerger final : public RowMerger {
 public:
  NamedQueueMerger(const AdminCall& call, const json::array& names) : RowMerger(call) {
    for (const json::value& name : names)
      if (const auto* def = find(name)) names_[serving_member_name(call, def)].push_back(name);
  }

  std::vector<MemberQuestion> questions(MemberQuestion to_all) override {
    std::vector<MemberQuestion> out;
    to_all.args.erase("names");
    for (const std::string& member : to_all.members) {
      const auto found = names_.find(member);
      if (found == names_.end()) continue;
      out.push_back({{member}, to_all.method, to_all.args});
      out.back().args["names"] = found->second;
    }
    return out;
  }

  bool stand_in(const metadata::MemberDef& member, const Error&) override {
    json::array& names = names_[member.name];
    if (names.empty()) return false;
    if (const auto* def = find(names.back()))
      call_.sink->row(down_row(call_.node, *def, member.name));
    names.pop_back();
    return true;
  }

 private:
  /// The queue of [vhost, name]; null when there is none.
  const metadata::QueueDef* find(const json::value& name) const {
    const auto* pair = name.if_array();
    if (pair == nullptr || pair->size() != 2 || !(*pair)[0].is_string() || !(*pair)[1].is_string())
      return nullptr;
    return call_.broker().catalogue().find_queue(std::string((*pair)[0].get_string()),
                                                 std::string((*pair)[1].get_string()));
  }

  std::map<std::string, json::array> names_;  ///< by the member that serves them
};

class QueueRankMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool stand_in(const metadata::MemberDef& member, const Error&) override {
    return of_silent_.some(member, [&](const metadata::QueueDef& def) {
      if (filter_.wants(def.name))
        call_.sink->row({{"vhost", def.vhost}, {"name", def.name}, {"key", nullptr}});
    });
  }

 private:
  const NameFilter filter_{call_.text("filter"), call_.flag("use_regex")};
  MemberQueueWalk of_silent_{call_};
};

class ConsumerMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  std::vector<MemberQuestion> questions(MemberQuestion to_all) override {
    // Each node lists its own consumers of a queue without a leader.
    if (const auto uids = chosen_queues(call_))
      for (const metadata::QueueUid uid : *uids)
        if (call_.broker().queues().leaderless().contains(uid)) return {std::move(to_all)};
    return {narrowed_to_chosen_queues(call_, std::move(to_all))};
  }
};

class NodeMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool stand_in(const metadata::MemberDef& member, const Error&) override {
    json::object row = absent_node_row(member);
    if (const auto at = orderly_stop_of(call_.node, member.name)) row["stopped_at"] = *at;
    call_.sink->row(row);
    return false;
  }
};

class ShovelMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool stand_in(const metadata::MemberDef& member, const Error& why) override {
    if (call_.app->group()->leader().value == member.id)
      show_idle_shovels(
          call_, "node " + member.name + ", which leads the cluster, does not say: " + why.text);
    return false;
  }
};

class ExchangeCountMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool add(const json::object& row) override {
    if (const auto* more = row.if_contains("message_stats"); more != nullptr && more->is_object())
      add_counters(sums_[{text_in(row, "vhost"), text_in(row, "name")}], more->get_object());
    return true;
  }

  bool finish() override {
    if (sums_.empty()) return false;
    auto sum = sums_.extract(sums_.begin());
    if (any_member_is_down()) blank_samples(sum.mapped());
    return call_.sink->row({{"vhost", sum.key().vhost},
                            {"name", sum.key().name},
                            {"message_stats", std::move(sum.mapped())}});
  }

 private:
  bool any_member_is_down() const {
    const auto* group = call_.app->group();
    return std::ranges::any_of(call_.broker().catalogue().members(), [&](const auto& member) {
      const raft::NodeId id(member.first);
      return id != group->self() && !group->standings().can(id, membership::Ability::run);
    });
  }

  std::map<Place, json::object> sums_;
};

}  // namespace

std::unique_ptr<RowMerger> concatenate_rows(const AdminCall& call) {
  return std::make_unique<RowMerger>(call);
}

std::unique_ptr<RowMerger> merge_queue_rows(const AdminCall& call) {
  const auto* names = call.args.if_contains("names");
  if (names == nullptr || !names->is_array())
    return std::make_unique<QueueMerger>(with_estimated_counts(call));
  return std::make_unique<NamedQueueMerger>(with_estimated_counts(call), names->get_array());
}

std::unique_ptr<RowMerger> merge_queue_ranks(const AdminCall& call) {
  return std::make_unique<QueueRankMerger>(call);
}

std::unique_ptr<RowMerger> merge_consumer_rows(const AdminCall& call) {
  return std::make_unique<ConsumerMerger>(call);
}

std::unique_ptr<RowMerger> merge_node_rows(const AdminCall& call) {
  return std::make_unique<NodeMerger>(call);
}

std::unique_ptr<RowMerger> merge_shovel_rows(const AdminCall& call) {
  return std::make_unique<ShovelMerger>(call);
}

std::unique_ptr<RowMerger> merge_exchange_counts(const AdminCall& call) {
  return std::make_unique<ExchangeCountMerger>(call);
}

}  // namespace warren::server
