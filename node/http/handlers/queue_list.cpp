// Queue listings. Small sort keys decide which queues are shown and in what order. Rows are built
// one by one while the answer is written, and other members' rows are requested in batches. The
// keys and rows of other members come from the cluster-wide lists of node/control.

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/control/admin.h"
#include "node/control/listings/await_leaders.h"
#include "node/control/listings/cluster_listing.h"
#include "node/control/listings/rates.h"
#include "node/control/views/unserved_queues.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/http/server/collector.h"
#include "node/queues/serving_member.h"
#include "node/stats/queue_columns.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kPortion = 128;  // rows requested from other members at once
constexpr std::size_t kStep = 64;      // queues visited between two reads of the clock

using server::Place;

/// Owner: the call that it answers.
class QueueList : public std::enable_shared_from_this<QueueList> {
 public:
  QueueList(CallRef call, ListQuery query)
      : call_(std::move(call)),
        query_(std::move(query)),
        walk_(call_->vhosts()),
        ranking_(query_.rows_needed(), query_.reverse && !query_.sort.empty()) {
    const std::string column = call_->request.parameter("sort");
    if (!query_.sort.empty()) by_definition_ = server::definition_column(column);
    by_figure_ = !query_.sort.empty() && !by_definition_;
  }

  void begin() {
    server::await_leaders(call_->node, [self = shared_from_this()] { self->begin_choice(); });
  }

 private:
  void begin_choice() {
    if (!call_->serving())
      return call_->fail(503, "unavailable", "the broker on this node is stopping");
    if (query_.sort.empty() && !query_.page)
      return answer();  // unsorted: stream in catalogue order
    if (by_figure_ && query_.names.wants_all() &&
        call_->broker().queues().leaderless().size() < kStep)
      return take_all();
    call_->work("http queues", [self = shared_from_this()] { return self->choose_some(); });
  }

  using Queues = decltype(metadata::Vhost::queues);

  const metadata::Catalogue& catalogue() const { return call_->broker().catalogue(); }
  std::uint64_t owner(const metadata::QueueDef& def) const {
    return broker::serving_member(call_->broker().queues(), def);
  }
  /// A sink for the rows of a cluster-wide list. It notes the members that gave no answer.
  std::shared_ptr<Collector> collector(void (QueueList::*take)(const json::object&),
                                       std::function<void(const Collector&)> end) {
    auto sink = std::make_shared<Collector>(
        *call_, [self = shared_from_this(), end = std::move(end)](const Collector& got) {
          const auto* result = got.result.if_object();
          if (const auto* silent = result ? result->if_contains("silent_members") : nullptr)
            for (const auto& name : silent->as_array()) self->silent_.emplace(name.as_string());
          end(got);
        });
    sink->on_row = std::bind_front(take, shared_from_this());
    return sink;
  }

  // ---- choosing the queues
  /// The members select their own queues, so only queues without an owner are searched for here.
  void take_all() {
    for (const auto& name : call_->vhosts())
      if (const auto* vhost = catalogue().find_vhost(name))
        total_ += count_queues(catalogue(), *vhost);
    filtered_ = total_;
    rank_leaderless();
    ask_for_keys();
  }

  /// choose_some() finds them in slices if they are many.
  void rank_leaderless() {
    if (!call_->serving() || call_->broker().queues().leaderless().size() >= kStep) return;
    const std::vector<std::string> vhosts = call_->vhosts();
    for (const auto uid : call_->broker().queues().leaderless())
      if (const auto* def = catalogue().find_queue(uid);
          def != nullptr && !def->delays && std::ranges::count(vhosts, def->vhost) != 0 &&
          query_.names.wants(def->name))
        rank_once(nullptr, def->vhost, def->name);
  }

  bool choose_some() {
    const bool more = walk_.some(
        catalogue(), &metadata::Vhost::queues, kStep, [&](const auto& name, const auto& def) {
          ++total_;
          if (!query_.names.wants(name)) return;
          if (by_definition_)
            ranking_.add((*by_definition_)(call_->broker(), def), {def.vhost, name}, 0);
          else if (!by_figure_ && filtered_ >= query_.rows_before() &&
                   names_.size() < query_.page_size)
            names_.push_back({def.vhost, name});
          else if (by_figure_ && def.moves() && owner(def) == 0)
            rank_once(nullptr, def.vhost, name);
          ++filtered_;
        });
    if (more) return true;
    by_figure_ ? ask_for_keys() : chosen();
    return false;
  }

  /// Every member puts its own queues in order; only the first ones of each can be on the page.
  void ask_for_keys() {
    json::array vhosts;
    for (const auto& vhost : call_->vhosts()) vhosts.emplace_back(vhost);
    json::object args{{"all_vhosts", true},
                      {"vhosts", std::move(vhosts)},
                      {"sort", call_->request.parameter("sort")},
                      {"reverse", query_.reverse},
                      {"filter", query_.names.text()},
                      {"use_regex", query_.names.pattern()}};
    if (query_.page) args["limit"] = query_.rows_needed();
    server::handle_admin_call(
        call_->node, "list_queue_ranks", std::move(args),
        collector(&QueueList::take_key, [self = shared_from_this()](const Collector& got) {
          if (got.error) return self->call_->fail(*got.error);
          self->rank_leaderless();  // A leader may have been lost meanwhile.
          self->chosen();
        }));
  }

  void take_key(const json::object& row) {
    rank_once(row.if_contains("key"), text_view_in(row, "vhost"), text_view_in(row, "name"));
  }

  /// A queue whose leader changes meanwhile is named by two members, or also as leaderless.
  void rank_once(const json::value* key, std::string_view vhost, std::string_view name) {
    const auto* def = call_->serving() ? catalogue().find_queue(vhost, name) : nullptr;
    if (def != nullptr && ranked_.insert(def->uid).second)
      ranking_.add(sort_key(key), {def->vhost, def->name}, 0);
  }

  /// The order is final. Drops the rows before the requested page.
  void chosen() {
    call_->work("http queues", [self = shared_from_this(), passed = std::size_t{0}]() mutable {
      for (std::size_t i = 0; i < kStep && !self->ranking_.empty(); ++i) {
        Place place = self->ranking_.take().place;
        if (passed++ >= self->query_.rows_before()) self->names_.push_back(std::move(place));
      }
      if (!self->ranking_.empty()) return true;
      self->answer();
      return false;
    });
  }

  // ---- their rows
  void answer() {
    if (const std::string why = query_.beyond_end(filtered_); !why.empty())
      return call_->fail(400, "page_out_of_range", why);
    lazy_ = query_.sort.empty() && !query_.page;
    Response response;
    response.body = query_.frame(total_, filtered_);
    response.more = [self = shared_from_this()](std::string& out, const auto& wake) {
      return self->write(out, wake);
    };
    call_->respond(std::move(response));
  }

  Next write(std::string& out, const std::function<void()>& wake) {
    if (!call_->serving()) return end(out);  // the broker has stopped, so the answer is cut short
    if (at_ == portion_.size()) {
      portion_.clear();
      rows_.clear();
      at_ = 0;
    }
    if (at_ == 0 && !complete_) {
      if (add_names() && portion_.size() < kPortion) return Next::more;
      if (portion_.empty()) return end(out);
      complete_ = true;
      return ask_for_rows(wake) || ask_for_estimates(wake) ? Next::later : Next::more;
    }
    const Place& place = portion_[at_++];
    complete_ = at_ < portion_.size();
    const auto* def = catalogue().find_queue(place.vhost, place.name);
    if (def == nullptr) return Next::more;  // deleted meanwhile
    if (!first_) out.push_back(',');
    first_ = false;
    append_json(out, choose(queue_json(row_of(*def)), query_.columns));
    return Next::more;
  }

  Next end(std::string& out) {
    out += query_.frame_end();
    return Next::end;
  }

  /// Adds names to the current batch. Returns false if there are no more.
  bool add_names() {
    if (lazy_)
      return walk_.some(catalogue(), &metadata::Vhost::queues, kStep,
                        [&](const auto& name, const auto& def) {
                          if (query_.names.wants(name)) portion_.push_back({def.vhost, name});
                        });
    for (std::size_t i = 0; i < kStep && named_ < names_.size(); ++i)
      portion_.push_back(std::move(names_[named_++]));
    return named_ < names_.size();
  }

  /// Returns true if some of the batch's rows have been requested from other members.
  bool ask_for_rows(const std::function<void()>& wake) {
    if (call_->node.cluster().other_names().empty()) return false;
    json::array names;
    for (const auto& [vhost, name] : portion_) {
      const auto* def = catalogue().find_queue(vhost, name);
      if (def == nullptr || call_->broker().queues().served(def->uid)) continue;
      const auto* member = catalogue().find_member(owner(*def));
      if (member != nullptr && !silent_.contains(member->name) &&
          member->name != call_->node.settings().node_name)
        names.push_back(json::array{vhost, name});
    }
    if (names.empty()) return false;
    server::list_other_members(
        {call_->node, call_->node.app(),
         call_->with_rates({{"all_vhosts", true}, {"names", std::move(names)}}),
         collector(&QueueList::take_row,
                   [self = shared_from_this(), wake](const Collector&) {
                     if (!self->call_->serving() || !self->ask_for_estimates(wake)) wake();
                   })},
        "list_queues");
    return true;
  }

  /// Returns true if no member has a row for some queues of the batch, so that copies are asked.
  bool ask_for_estimates(const std::function<void()>& wake) {
    std::vector<metadata::QueueUid> unserved;
    for (const Place& place : portion_) {
      if (rows_.contains(place)) continue;
      const auto* def = catalogue().find_queue(place.vhost, place.name);
      if (def != nullptr && !call_->broker().queues().served(def->uid))
        unserved.push_back(def->uid);
    }
    if (unserved.empty()) return false;
    json::object known;
    known["silent_members"] = json::array(silent_.begin(), silent_.end());
    const auto sink = collector(&QueueList::take_row, [wake](const Collector&) { wake(); });
    server::list_unserved_queues({call_->node, call_->node.app(), {}, sink}, std::move(unserved),
                                 std::move(known));
    return true;
  }

  void take_row(const json::object& row) {
    rows_[{text_in(row, "vhost"), text_in(row, "name")}] = row;
  }

  json::object row_of(const metadata::QueueDef& def) {
    if (const auto came = rows_.find({def.vhost, def.name}); came != rows_.end())
      return std::move(came->second);
    if (const auto queue = call_->broker().queues().served(def.uid))
      return server::queue_row(here_, *queue, rates_);
    const auto* member = catalogue().find_member(owner(def));
    return server::down_row(call_->node, def, member == nullptr ? "" : member->name);
  }

  const CallRef call_;
  const server::AdminCall here_{call_->node, call_->node.app(), call_->with_rates({}), nullptr};
  const server::Rates rates_{here_};
  const ListQuery query_;
  std::optional<server::DefColumn> by_definition_;
  bool by_figure_{false};
  metadata::VhostWalk<> walk_;
  server::Ranking<char> ranking_;
  std::set<metadata::QueueUid> ranked_;  ///< only if the order is by a figure
  std::uint64_t total_{0}, filtered_{0};
  std::set<std::string, std::less<>> silent_;  ///< members that did not answer; not asked again

  std::vector<Place> names_;  ///< those shown, in order
  std::size_t named_{0};      ///< how many of `names_` have been batched
  bool lazy_{false};          ///< walk the catalogue instead of `names_`
  std::vector<Place> portion_;
  std::map<Place, json::object> rows_;  ///< of other members, by place
  std::size_t at_{0};
  bool complete_{false};  ///< the batch has all its rows
  bool first_{true};
};

}  // namespace

void list_queues(const CallRef& call) {
  auto query = ListQuery::read(call->request);
  if (!query) return call->fail(query.error());
  std::make_shared<QueueList>(call, std::move(*query))->begin();
}

}  // namespace warren::http
