// Lists of queues. Which ones are shown, and in what order, is decided by small keys; rows are made
// one by one while the answer is written, and those of other members are asked for in portions.

#include <set>

#include "base/json_text.h"
#include "cluster/metadata/walk.h"
#include "node/control/admin.h"
#include "node/control/await_leaders.h"
#include "node/control/rates.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/stats/queue_columns.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kPortion = 128;  // queues whose rows are asked of others at once
constexpr std::size_t kStep = 64;      // queues looked at without a look at the clock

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
      return answer();  // in the catalogue's order, as it is written
    if (by_figure_ && query_.names.wants_all() &&
        call_->broker().queues().leaderless().size() < kStep)
      return take_all();
    call_->work("http queues", [self = shared_from_this()] { return self->choose_some(); });
  }

  using Queues = decltype(metadata::Vhost::queues);

  const metadata::Catalogue& catalogue() const { return call_->broker().catalogue(); }
  /// The member that has the queue's figures; 0 = nobody, or the only one there is.
  std::uint64_t owner(const metadata::QueueDef& def) const {
    return def.moves() ? call_->broker().queues().leader_of(def.uid) : def.home;
  }

  // ---- which queues
  /// The members choose; only queues without one are looked for here.
  void take_all() {
    for (const auto& name : call_->vhosts())
      if (const auto* vhost = catalogue().find_vhost(name)) total_ += vhost->queues.size();
    filtered_ = total_;
    for (const auto uid : call_->broker().queues().leaderless())
      if (const auto* def = catalogue().find_queue(uid);
          def != nullptr && !def->delays && call_->sees(def->vhost))
        ranking_.add({}, {def->vhost, def->name}, 0);
    ask_for_keys();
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
            ranking_.add({}, {def.vhost, name}, 0);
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
                      {"use_regex", query_.names.pattern()},
                      {"local_only", true}};
    if (query_.page) args["limit"] = query_.rows_needed();
    const auto others = call_->node.cluster().other_names();
    keys_missing_ = 1 + (others.empty() ? 0 : 1);
    call_->each(
        {"list_queue_ranks", args},
        [self = shared_from_this()](const json::object& row) { self->take_key(row); },
        [self = shared_from_this()] { self->keys_came(); });
    if (others.empty()) return;
    call_->node.cluster().ask_members(
        others, "list_queue_ranks", args, call_->node.settings().cluster.status_timeout_ms,
        [self = shared_from_this()](std::vector<transport::NodeAnswer> answers) {
          self->take_answers(std::move(answers));
        });
  }

  void take_key(const json::object& row) {
    const std::string_view vhost = text_at(row, "vhost"), name = text_at(row, "name");
    if (const auto* key = row.if_contains("key"))
      return ranking_.add(sort_key(key), {std::string(vhost), std::string(name)}, 0);
    // A whole row, of a member that knows no keys.
    if (call_->sees(vhost) && query_.names.wants(name))
      ranking_.add(sort_key(find_path(queue_json(row), query_.sort)),
                   {std::string(vhost), std::string(name)}, 0);
  }

  void take_answers(std::vector<transport::NodeAnswer> answers) {
    answers_ = std::move(answers);
    call_->work("http queues", [self = shared_from_this()] { return self->merge(); });
  }

  /// A step through the answers of others: their keys, or, without an answer, their queues without
  /// keys.
  bool merge() {
    if (answers_.empty()) {
      old_.empty() ? keys_came() : ask_old_ones();
      return false;
    }
    auto& one = answers_.back();
    if (one.answer && !one.answer->rows.empty()) {
      take_key(one.answer->rows.back());
      one.answer->rows.pop_back();
      return true;
    }
    if (!one.answer && one.answer.error().code == Errc::unsupported) {
      old_.push_back(one.node_name);
    } else if (!one.answer) {
      silent_.insert(one.node_name);
      const auto* member = catalogue().find_member(std::string_view(one.node_name));
      const std::uint64_t id = member == nullptr ? 0 : member->id;
      if (id != 0 && silent_walk_.some(catalogue(), &metadata::Vhost::queues, kStep,
                                       [&](const auto& name, const auto& def) {
                                         if (owner(def) == id && query_.names.wants(name))
                                           ranking_.add({}, {def.vhost, name}, 0);
                                       }))
        return true;
      silent_walk_ = metadata::VhostWalk<>(call_->vhosts());
    }
    answers_.pop_back();
    return true;
  }

  /// Members of the first release give all their rows.
  void ask_old_ones() {
    call_->node.cluster().ask_members(
        std::exchange(old_, {}), "list_queues", {{"all_vhosts", true}, {"local_only", true}},
        call_->node.settings().cluster.status_timeout_ms,
        [self = shared_from_this()](std::vector<transport::NodeAnswer> answers) {
          self->take_answers(std::move(answers));
        });
  }

  void keys_came() {
    if (--keys_missing_ == 0) chosen();
  }

  /// The order stands; rows before the page are dropped.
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
    if (!call_->serving()) return end(out);  // cut short: there is nobody to ask any more
    if (at_ == portion_.size()) {
      portion_.clear();
      rows_.clear();
      at_ = 0;
    }
    if (at_ == 0 && !complete_) {
      if (add_names() && portion_.size() < kPortion) return Next::more;
      if (portion_.empty()) return end(out);
      complete_ = true;
      return ask_for_rows(wake) ? Next::later : Next::more;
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

  /// Some more names for the portion. False: there are no others.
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

  /// True when some of the portion's rows are on their way from other members.
  bool ask_for_rows(const std::function<void()>& wake) {
    if (call_->node.cluster().other_names().empty()) return false;
    std::map<std::string, json::array> wanted;
    for (const auto& [vhost, name] : portion_) {
      const auto* def = catalogue().find_queue(vhost, name);
      if (def == nullptr || call_->broker().queues().served(def->uid)) continue;
      const auto* member = catalogue().find_member(owner(*def));
      if (member != nullptr && !silent_.contains(member->name) &&
          member->name != call_->node.settings().node_name)
        wanted[member->name].push_back(json::array{vhost, name});
    }
    auto missing = std::make_shared<std::size_t>(wanted.size());
    for (auto& [member, names] : wanted)
      call_->node.cluster().ask_members(
          {member}, "list_queues",
          call_->with_rates(
              {{"all_vhosts", true}, {"local_only", true}, {"names", std::move(names)}}),
          call_->node.settings().cluster.status_timeout_ms,
          [self = shared_from_this(), missing, wake](std::vector<transport::NodeAnswer> answers) {
            for (auto& one : answers) self->take_rows(one);
            if (--*missing == 0) wake();
          });
    return !wanted.empty();
  }

  void take_rows(transport::NodeAnswer& one) {
    if (!one.answer) return void(silent_.insert(one.node_name));
    for (auto& row : one.answer->rows) {
      Place place{std::string(text_at(row, "vhost")), std::string(text_at(row, "name"))};
      rows_[std::move(place)] = std::move(row);
    }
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
  metadata::VhostWalk<> walk_, silent_walk_{call_->vhosts()};
  server::Ranking<char> ranking_;
  std::uint64_t total_{0}, filtered_{0};
  int keys_missing_{0};
  std::vector<transport::NodeAnswer> answers_;
  std::vector<std::string> old_;               ///< members that do not know list_queue_ranks
  std::set<std::string, std::less<>> silent_;  ///< members that gave no answer are asked once

  std::vector<Place> names_;  ///< those shown, in order
  std::size_t named_{0};      ///< of them in a portion already
  bool lazy_{false};          ///< instead of `names_` all of the catalogue
  std::vector<Place> portion_;
  std::map<Place, json::object> rows_;  ///< of other members, by place
  std::size_t at_{0};
  bool complete_{false};  ///< the portion, with its rows
  bool first_{true};
};

}  // namespace

void list_queues(const CallRef& call) {
  auto query = ListQuery::read(call->request);
  if (!query) return call->fail(query.error());
  std::make_shared<QueueList>(call, std::move(*query))->begin();
}

}  // namespace warren::http
