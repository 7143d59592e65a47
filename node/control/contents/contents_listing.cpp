// A node divides the queues that it serves into buckets, and sums up the versions in each. The
// caller keeps these digests, and gets the rows of the buckets whose digests differ next time.

#include "node/control/contents/contents_listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/hashes.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/control/contents/contents_call.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::size_t kQueuesListedPerStep = 128;

/// Counts queues, with a sum that tells whether two counts are of the same queues.
struct QueueCount {
  std::uint64_t queues{0}, sum{0};
  void add(metadata::QueueUid uid) {
    ++queues;
    sum += split_mix(uid);
  }
};

/// The part of one node: {queues, digests, count, sum}.
class ServedVersions {
 public:
  /// Without `digests`, all rows are given, and in full.
  ServedVersions(App& app, std::string node, std::optional<std::string> digests)
      : app_(app), host_(contents_host(app)), node_(std::move(node)), known_(std::move(digests)) {}

  /// Returns false when the result is complete.
  bool step() {
    if (!scanned_) return scan(), true;
    for (std::size_t n = 0; n < kQueuesListedPerStep; ++n, ++at_) {
      if (at_ == versions_.size()) return false;
      const auto& [uid, version] = versions_[at_];
      if (!changed(uid)) continue;
      add_row(uid, version);
      n += 8;
    }
    return true;
  }

  json::object result() {
    return {{"queues", std::move(rows_)},
            {"digests", digests_},
            {"count", count_.queues},
            {"sum", count_.sum}};
  }

 private:
  static constexpr std::size_t kBucketsMax = 2048;
  static constexpr std::size_t kQueuesPerBucket = 8;
  static constexpr std::size_t kDigestChars = 16;

  void scan() {
    const auto& served = app_.broker().queues().served();
    auto at = served.upper_bound(after_);
    for (std::size_t n = 0; n < kQueuesListedPerStep && at != served.end(); ++n, ++at) {
      after_ = at->first;
      if (!broker::has_stored_contents(at->second->def())) continue;
      versions_.emplace_back(at->first, broker::contents_version(host_, at->second->def()));
      count_.add(at->first);
    }
    if (at != served.end()) return;
    scanned_ = true;
    buckets_ = std::min(kBucketsMax, std::bit_ceil(versions_.size() / kQueuesPerBucket + 1));
    std::vector<std::uint64_t> sums(buckets_);
    for (const auto& [uid, version] : versions_)
      sums[split_mix(uid) % buckets_] += split_mix(split_mix(uid) + version);
    for (const std::uint64_t sum : sums)
      fmt::format_to(std::back_inserter(digests_), "{:016x}", sum);
  }

  bool changed(metadata::QueueUid uid) const {
    if (!known_ || known_->size() != digests_.size()) return true;
    const std::size_t at = split_mix(uid) % buckets_ * kDigestChars;
    return known_->compare(at, kDigestChars, digests_, at, kDigestChars) != 0;
  }

  void add_row(metadata::QueueUid uid, std::uint64_t version) {
    const metadata::Catalogue& catalogue = app_.broker().catalogue();
    const metadata::QueueDef* def = catalogue.find_queue(uid);
    if (def == nullptr) return;
    const auto source = broker::open_contents(host_, *def, known_.has_value());
    const broker::ContentsSummary summary =
        source ? (*source)->summary() : broker::ContentsSummary{};
    json::object row{{"uid", uid},
                     {"version", version},
                     {"end", summary.end},
                     {"messages", summary.messages},
                     {"node", node_}};
    if (!known_) {
      const auto queue = host_.served(uid);
      const broker::QueueStats stats = queue ? queue->stats() : broker::QueueStats{};
      row["vhost"] = def->vhost;
      row["name"] = def->name;
      row["delays"] = def->delays;
      row["type"] = metadata::queue_type_name(def->type);
      row["bytes"] = stats.ready_bytes + stats.unacked_bytes;
      json::array& followers = row["followers"].emplace_array();
      for (const std::uint64_t id : def->replicas)
        if (const auto* member = catalogue.find_member(id);
            member != nullptr && member->name != node_)
          followers.emplace_back(member->name);
    }
    rows_.emplace_back(std::move(row));
  }

  App& app_;
  const broker::ContentsHost host_;
  const std::string node_;
  const std::optional<std::string> known_;
  metadata::QueueUid after_{0};  ///< the last queue that has been scanned
  bool scanned_{false};
  std::vector<std::pair<metadata::QueueUid, std::uint64_t>> versions_;
  QueueCount count_;
  std::size_t buckets_{1};
  std::string digests_;
  std::size_t at_{0};  ///< index into `versions_`
  json::array rows_;
};

/// Runs `step` in slices while the caller waits and the app runs, and then calls `then`.
template <class Step, class Then>
void list_in_slices(const AdminCall& call, Step step, Then then) {
  call.node.loop().background_tasks().add(
      "list_contents", [call, step = std::move(step), then = std::move(then)]() mutable {
        if (call.sink->closed() || !call.goes_on()) return false;
        if (step()) return true;
        then();
        return false;
      });
}

template <class Then>
void list_served(const AdminCall& call, std::optional<std::string> digests, Then then) {
  auto versions = std::make_shared<ServedVersions>(*call.app, call.node.settings().node_name,
                                                   std::move(digests));
  list_in_slices(
      call, [versions] { return versions->step(); },
      [versions, then = std::move(then)] { then(versions->result()); });
}

/// Gathers the parts of all nodes, and answers when the last one has come.
class ClusterVersions : public std::enable_shared_from_this<ClusterVersions> {
 public:
  explicit ClusterVersions(AdminCall call) : call_(std::move(call)) {}

  void start() {
    const auto self = shared_from_this();
    for (const auto& [id, member] : call_.broker().catalogue().members())
      if (member.holds_copies() && member.name != call_.node.settings().node_name) ask(member.name);
    const std::string& here = call_.node.settings().node_name;
    list_served(call_, digests_of(here),
                [self, here](const json::object& part) { self->take(here, &part); });
    count_catalogue();
  }

 private:
  std::optional<std::string> digests_of(const std::string& node) const {
    const json::value* since = call_.args.if_contains("since");
    if (since == nullptr || !since->is_object()) return std::nullopt;
    return text_in(since->get_object(), node);
  }

  void ask(const std::string& node) {
    constexpr Millis kFullListMs = 30'000;
    json::object args{{"local_only", true}};
    const auto digests = digests_of(node);
    if (digests) args["digests"] = *digests;
    ++missing_;
    call_.node.cluster().ask_members(
        {node}, "list_contents", args,
        call_.within(digests ? call_.node.settings().cluster.status_timeout_ms : kFullListMs),
        [self = shared_from_this(), node](const std::vector<transport::NodeAnswer>& answers) {
          const auto& answer = answers.at(0).answer;
          self->take(node, answer ? answer->result.if_object() : nullptr);
        });
  }

  void count_catalogue() {
    const metadata::VhostWalk<> walk(call_.broker().catalogue());
    list_in_slices(
        call_,
        [self = shared_from_this(), queues = walk, delays = walk]() mutable {
          const auto count = [&self](const auto&, const metadata::QueueDef& def) {
            if (broker::has_stored_contents(def)) self->declared_.add(def.uid);
          };
          const metadata::Catalogue& catalogue = self->call_.broker().catalogue();
          return queues.some(catalogue, &metadata::Vhost::queues, kQueuesListedPerStep, count) ||
                 delays.some(catalogue, &metadata::Vhost::delays, kQueuesListedPerStep, count);
        },
        [self = shared_from_this()] { self->part_done(); });
  }

  void take(const std::string& node, const json::object* part) {
    const json::value* rows = part != nullptr ? part->if_contains("queues") : nullptr;
    if (rows == nullptr || !rows->is_array()) {
      silent_.emplace_back(node);
      since_[node] = digests_of(node).value_or("");
      return part_done();
    }
    rows_.insert(rows_.end(), rows->get_array().begin(), rows->get_array().end());
    since_[node] = text_in(*part, "digests");
    served_.queues += number_in(*part, "count");
    served_.sum += number_in(*part, "sum");
    part_done();
  }

  void part_done() {
    if (--missing_ != 0) return;
    const std::uint64_t unserved = declared_.queues - std::min(declared_.queues, served_.queues);
    const bool all = served_.queues == declared_.queues && served_.sum == declared_.sum;
    call_.sink->done(json::object{{"queues", std::move(rows_)},
                                  {"since", std::move(since_)},
                                  {"silent", std::move(silent_)},
                                  {"leaderless", all ? 0 : std::max<std::uint64_t>(1, unserved)}});
  }

  const AdminCall call_;
  std::size_t missing_{2};  ///< parts; this node's queues and its catalogue are two
  json::array rows_, silent_;
  json::object since_;
  QueueCount served_, declared_;
};

}  // namespace

void list_contents(AdminCall& call) {
  if (!call.flag("local_only")) return std::make_shared<ClusterVersions>(std::move(call))->start();
  std::optional<std::string> digests;
  if (call.args.contains("digests")) digests = call.text("digests");
  list_served(call, std::move(digests),
              [sink = call.sink](const json::object& part) { sink->done(part); });
}

}  // namespace warren::server
