#include "node/runtime/timeline/timeline_service.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <deque>
#include <mutex>
#include <random>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/membership/majority.h"
#include "node/runtime/node.h"

namespace warren::server {

namespace {

constexpr Millis kTimelineObserveMs = 150;
constexpr Millis kTimelineSendMs = 50;  // a series of events is sent at this interval
constexpr Millis kTimelineCallMs = 2'000;
constexpr int kTimelineEventsPerStep = 16;

timeline::MemberSight sight_of_member(MetadataGroup& group, raft::NodeId member, Millis steady_ms) {
  using enum timeline::MemberSight::State;
  const membership::Standing standing = group.standings().of(member);
  const bool is_linked = !standing.has(membership::Reason::unlinked);
  if (standing.can(membership::Ability::run))
    return {is_linked && standing.can(membership::Ability::answer) ? answers : unknown};
  const Millis since_ms = group.replica().peers().absent_since(member);
  return {is_linked ? silent : disconnected, since_ms == 0 ? 0 : steady_ms - since_ms};
}

timeline::ClusterSight sight_of_cluster(App& app, const Loop& loop, const std::string& self) {
  using enum timeline::Condition;
  MetadataGroup& group = *app.group();
  timeline::ClusterSight sight{loop.wall_ms(), loop.steady_ms(), {}, {}};
  for (const auto& [id, member] : app.broker().catalogue().members())
    if (member.name != self)
      sight.others[member.name] = sight_of_member(group, raft::NodeId(id), sight.steady_ms);
  if (app.broker().alarms().is_set(self, "memory")) sight.conditions.insert(memory_alarm);
  if (app.broker().alarms().is_set(self, "disk")) sight.conditions.insert(disc_alarm);
  if (group.standings().of(group.self()).has(membership::Reason::hung_disc))
    sight.conditions.insert(hung_disc);
  if (!membership::survival(group.table().metadata_config(), group.standings(),
                            membership::Ability::vote_on_metadata)
           .survives())
    sight.conditions.insert(no_majority);
  return sight;
}

/// Returns 0 if the line names no virtual host that has an id.
std::uint64_t id_of_vhost_in(std::string_view line, const metadata::Catalogue& catalogue) {
  boost::system::error_code error;
  const boost::json::value fields = boost::json::parse(audit_line_json(line), error);
  if (error) return 0;
  const auto* vhost = catalogue.find_vhost(text_in(fields.get_object(), "vhost"));
  return vhost == nullptr ? 0 : vhost->def.id;
}

}  // namespace

/// Holds the lines of the audit log, which any thread may write, until the loop takes them.
class TimelineService::AuditInbox {
 public:
  using Line = std::pair<Millis, std::string>;

  /// Returns true if the inbox was empty.
  bool put(Millis wall_ms, std::string_view line) {
    const std::lock_guard lock{mutex_};
    lines_.emplace_back(wall_ms, line);
    bytes_ += line.size() + sizeof(Line);
    const bool is_first = lines_.size() == 1;
    while (bytes_ > timeline::Timeline::kBytesMax) pop();
    return is_first;
  }
  std::optional<Line> take() {
    const std::lock_guard lock{mutex_};
    return lines_.empty() ? std::nullopt : std::optional(pop());
  }
  std::size_t memory_bytes() const {
    const std::lock_guard lock{mutex_};
    return bytes_;
  }

 private:
  Line pop() {
    Line line = std::move(lines_.front());
    lines_.pop_front();
    bytes_ -= line.second.size() + sizeof(Line);
    return line;
  }

  mutable std::mutex mutex_;
  std::deque<Line> lines_;
  std::size_t bytes_{0};
};

TimelineService::TimelineService(Node& node) : node_(node), inbox_(std::make_shared<AuditInbox>()) {
  cluster_ = file_.emplace(node.settings().data_dir + "/timeline").load(timeline_);
  begin_origin();
}

std::shared_ptr<TimelineService> TimelineService::open(Node& node) {
  auto service = std::make_shared<TimelineService>(node);
  service->follow_identity();
  node.log().set_audit_hook(
      [&loop = node.loop(), inbox = service->inbox_, weak = service->weak_from_this()](
          Millis wall_ms, std::string_view line) {
        if (!inbox->put(wall_ms, line)) return;
        loop.post([weak] {
          if (const auto self = weak.lock()) self->collect_in_slices([] {});
        });
      });
  return service;
}

void TimelineService::close() {
  node_.log().set_audit_hook(nullptr);
  watch_.reset();
  send_at_ms_.reset();
  while (collect()) {
  }
  exchange_.reset();
  file_.reset();
}

void TimelineService::begin_origin() {
  std::random_device chance;
  origin_ = (std::uint64_t{chance()} << 31 | chance()) | 1;  // It fits a signed number in JSON.
  sequence_ = 0;
  const auto call = [&node = node_](const std::string& member, const boost::json::object& request,
                                    timeline::Exchange::Reply reply) {
    node.cluster().ask_members(
        {member}, "timeline_exchange", request, kTimelineCallMs,
        [reply = std::move(reply)](const std::vector<transport::NodeAnswer>& answers) {
          const auto& answer = answers.at(0).answer;
          answer ? reply(answer->result) : reply(answer.error());
        });
  };
  exchange_ = std::make_shared<timeline::Exchange>(timeline::Exchange::Links{
      timeline_, origin_, std::bind_front(&TimelineService::accept, this), call});
}

/// A node that is reset, or joins another cluster, must not take its former cluster's events along.
/// A forced start gives the same cluster a new id.
void TimelineService::follow_identity() {
  const membership::LocalState& state = node_.local_state();
  const std::string cluster = membership::to_hex(state.cluster_id);
  if (cluster == cluster_ && state.ram == is_ram_node_) return;
  const auto is_ours = [this](const std::string& id) { return membership::to_hex(id) == cluster_; };
  if (cluster != cluster_ && !cluster_.empty() && std::ranges::none_of(state.formerly, is_ours)) {
    timeline_ = {};
    begin_origin();
  }
  cluster_ = cluster;
  is_ram_node_ = state.ram;
  is_ram_node_ ? file_->remove() : file_->rewrite(cluster_, timeline_);
}

void TimelineService::accept(const timeline::EventRef& event) {
  if (timeline_.add(event) && !is_ram_node_) file_->append(event, timeline_);
}

void TimelineService::record(Millis wall_ms, std::string line, bool is_audited) {
  follow_identity();
  if (App* const app = node_.member_app(); app != nullptr && app->group() != nullptr)
    if (const std::uint64_t id = id_of_vhost_in(line, app->broker().catalogue()); id != 0)
      timeline::append_vhost_id(line, id);
  accept(std::make_shared<const timeline::Event>(timeline::Event{
      origin_, ++sequence_, wall_ms, is_audited, node_.settings().node_name, std::move(line)}));
  send_soon();
}

void TimelineService::record_about_self(const char* kind) {
  record(node_.loop().wall_ms(), AuditLine(kind).add("node", node_.settings().node_name).subject(),
         false);
}

void TimelineService::send_soon() {
  if (!send_at_ms_) return;
  const Millis delay_ms = std::max<Millis>(0, *send_at_ms_ - node_.loop().steady_ms());
  send_at_ms_.reset();
  node_.loop().after(delay_ms, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->send_at_ms_ = self->node_.loop().steady_ms() + kTimelineSendMs;
    if (self->started_app() != nullptr) self->exchange_->exchange_with_all(nullptr);
  });
}

App* TimelineService::started_app() const {
  App* const app = node_.member_app();
  return app != nullptr && app->group() != nullptr && node_.cluster().has_app_started() ? app
                                                                                        : nullptr;
}

bool TimelineService::collect() {
  App* const app = started_app();
  for (int count = 0; count < kTimelineEventsPerStep; ++count) {
    if (auto line = inbox_->take())
      record(line->first, std::move(line->second), true);
    else if (auto event = app == nullptr ? std::nullopt : app->broker().totals.queue_events.take())
      record(event->wall_ms, std::move(event->line), false);
    else
      return false;
  }
  return true;
}

void TimelineService::collect_in_slices(std::function<void()> then) {
  node_.loop().background_tasks().add("timeline",
                                      [weak = weak_from_this(), then = std::move(then)] {
                                        const auto self = weak.lock();
                                        if (!self) return false;
                                        if (self->collect()) return true;
                                        then();
                                        return false;
                                      });
}

void TimelineService::app_started() {
  watch_.emplace(
      node_.settings().node_name, timeline_,
      [this](Millis wall_ms, const AuditLine& line) { record(wall_ms, line.subject(), false); });
  record_about_self("node_started");
  observe();
}

void TimelineService::app_stops() {
  if (!watch_) return;
  observe();
  watch_.reset();
  record_about_self("node_stopping");
  exchange_->exchange_with_all(nullptr);  // The process may end before a timer would.
}

void TimelineService::tick() {
  if (node_.loop().steady_ms() >= observe_at_ms_) observe();
  collect();
}

void TimelineService::observe() {
  App* const app = started_app();
  if (app == nullptr) return;
  follow_identity();
  const auto sight = sight_of_cluster(*app, node_.loop(), node_.settings().node_name);
  observe_at_ms_ = sight.steady_ms + kTimelineObserveMs;
  std::set<std::string> answering;
  for (const auto& [name, member] : sight.others)
    if (member.state == timeline::MemberSight::State::answers) answering.insert(name);
  exchange_->set_members(answering, sight.steady_ms);
  if (watch_) watch_->observe(sight);
  if (const auto reason = file_->take_failure())
    node_.log().warning(LogArea::general,
                        "the timeline cannot be stored in {}: {}. Its events stay in memory",
                        node_.settings().data_dir, *reason);
}

void TimelineService::catch_up(Millis limit_ms, std::function<void()> done) {
  const auto once = [waiting = std::make_shared<std::function<void()>>(std::move(done))] {
    if (*waiting) std::exchange(*waiting, nullptr)();
  };
  node_.loop().after(limit_ms, once);
  observe();
  collect_in_slices([this, once] {
    exchange_->exchange_with_all([weak = weak_from_this(), once] {
      if (const auto self = weak.lock(); self && self->exchange_) self->node_.loop().defer(once);
    });
  });
}

boost::json::object TimelineService::answer(const boost::json::object& request) {
  follow_identity();
  const bool has_pending = collect();
  boost::json::object reply = exchange_->answer(request);
  if (has_pending) reply["more"] = true;
  return reply;
}

std::size_t TimelineService::memory_bytes() const {
  return timeline_.memory_bytes() + inbox_->memory_bytes();
}

}  // namespace warren::server
