#include "node/bridges/federation_links.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>
#include <variant>

#include "node/net/socket_session.h"

namespace warren::server {

namespace {

/// Federated queues are polled for their leader and their consumers at this interval.
constexpr std::chrono::milliseconds kFederationPoll{50};
/// One poll examines about this many objects and consumers, and the next one continues from there.
constexpr std::size_t kFederationPollBudget = 256;
constexpr rlim_t kFederationLinksMax = 5'000;

/// A link needs a socket, and most descriptors must remain for clients and for the store.
std::size_t federation_links_max() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return kFederationLinksMax;
  return std::min(kFederationLinksMax, files.rlim_cur / 4);
}

std::string link_limit_text(const broker::Broker& broker, std::size_t limit) {
  return fmt::format("node {} has reached its limit of {} federation links",
                     broker.options().node_name, limit);
}

}  // namespace

FederationLinks::FederationLinks(Host host, SocketShared& sockets)
    : host_(std::move(host)),
      sockets_(sockets),
      plan_(sockets.broker),
      queue_name_(sockets.broker),
      poll_timer_(sockets.loop.io()) {}

FederationLinks::~FederationLinks() { close(); }

void FederationLinks::open(TlsDefaults tls) {
  open_ = true;
  cluster_name_ = sockets_.broker.options().cluster_name;
  queue_name_.parameters_changed();
  links_max_ = federation_links_max();
  plan_.begin(std::move(tls));
  want_work();
}

void FederationLinks::drain() {
  is_draining_ = true;
  for (const auto& [name, links] : running_) want_review(name);
}

void FederationLinks::close() {
  open_ = false;
  running_.clear();
}

void FederationLinks::set_leader(bool leads) {
  if (std::exchange(leads_, leads) == leads) return;
  review_all_.emplace();
  want_work();
}

/// Called during a change of the catalogue, so all work except that for bindings is deferred.
void FederationLinks::note(const metadata::Effect& effect) {
  if (!open_) return;
  const auto* added = std::get_if<metadata::BindingPut>(&effect);
  const auto* removed = std::get_if<metadata::BindingDeleted>(&effect);
  if (added != nullptr || removed != nullptr) {
    if (running_.empty()) return;
    const metadata::BindingDef& binding = added != nullptr ? added->def : removed->def;
    if (const auto links = running_.find({binding.vhost, false, binding.source});
        links != running_.end())
      links->second.binding_changed(binding, added != nullptr);
    return;
  }
  if (std::holds_alternative<metadata::MembersChanged>(effect) &&
      cluster_name_ != sockets_.broker.options().cluster_name) {
    cluster_name_ = sockets_.broker.options().cluster_name;
    review_all_.emplace();
  }
  if (std::holds_alternative<metadata::ParametersChanged>(effect)) {
    queue_name_.parameters_changed();
    links_max_ = federation_links_max();
  }
  plan_.note(effect);
  if (plan_.has_work() || review_all_) want_work();
}

void FederationLinks::tick() {
  // A standby takes no messages, so its links cannot end in order.
  if (sockets_.broker.catalogue().cluster().site.passive()) std::exchange(running_, {}).clear();
  if (open_ && !plan_.objects().empty()) {
    if (leads_) queue_name_.record();
    if (queue_owner_ != queue_name_.get()) {
      queue_owner_ = queue_name_.get();
      review_all_.emplace();
      want_work();
    }
  }
  if (running_.empty() || std::exchange(ticking_, true)) return;
  host_.in_slices([this, alive = std::weak_ptr<char>(alive_), cursor = Cursor()]() mutable {
    if (alive.expired()) return false;
    ObjectLinks* links = next_running(cursor);
    if (links != nullptr) links->tick();
    ticking_ = links != nullptr;
    return ticking_;
  });
}

ObjectLinks* FederationLinks::next_running(Cursor& cursor) {
  const auto at = cursor ? running_.upper_bound(*cursor) : running_.begin();
  if (at == running_.end()) return nullptr;
  cursor = at->first;
  return &at->second;
}

std::string FederationLinks::obstacle() const {
  const auto& site = sockets_.broker.catalogue().cluster().site;
  if (site.passive()) return metadata::site_refusal(site);
  if (!host_.in_maintenance()) return {};
  return "node " + sockets_.broker.options().node_name + " is in maintenance mode";
}

bool FederationLinks::belongs_here(const FederatedObject& object) const {
  if (is_draining_ || host_.in_maintenance() ||
      sockets_.broker.catalogue().cluster().site.passive())
    return false;
  return object.uid == 0 ? leads_ : sockets_.broker.queues().served().contains(object.uid);
}

bool FederationLinks::has_room() const {
  return std::accumulate(counts_.begin(), counts_.end(), std::size_t{0}) < links_max_;
}

/// A standby is not meant to run links. The metadata's leader reports for unreachable queues.
std::size_t FederationLinks::count_idle(const FederatedObject& object, std::size_t running) const {
  if (sockets_.broker.catalogue().cluster().site.passive()) return 0;
  const std::size_t planned = object.selection->upstreams.size();
  auto& queues = sockets_.broker.queues();
  if (object.uid == 0 ? leads_ : queues.served().contains(object.uid))
    return has_room() && !host_.in_maintenance() ? 0 : planned - std::min(planned, running);
  if (object.uid == 0 || !leads_) return 0;
  const auto queue = queues.endpoint(object.uid);
  return queue != nullptr && !queue->reachable() ? planned : 0;
}

FederationCounts FederationLinks::counts() const {
  FederationCounts all = counts_;
  if (!plan_.objects().empty()) all[static_cast<std::size_t>(FederationState::error)] += idle_;
  return all;
}

void FederationLinks::want_review(const FederatedName& name) {
  to_review_.insert(name);
  want_work();
}

void FederationLinks::want_work() {
  if (!open_ || std::exchange(working_, true)) return;
  host_.in_slices([this, alive = std::weak_ptr<char>(alive_)] {
    if (alive.expired()) return false;
    working_ = open_ && work();
    return working_;
  });
}

bool FederationLinks::work() {
  if (!to_review_.empty()) {
    const auto next = to_review_.extract(to_review_.begin());
    review(next.value());
  } else if (plan_.has_work()) {
    if (const auto name = plan_.step()) review(*name);
  } else if (review_all_) {
    if (const auto* entry = plan_.next(*review_all_))
      review(entry->first);
    else
      review_all_.reset();
  } else {
    return false;
  }
  arm_poll();
  return true;
}

void FederationLinks::review(const FederatedName& name) {
  const auto entry = plan_.objects().find(name);
  const FederatedObject* planned = entry == plan_.objects().end() ? nullptr : &entry->second;
  const bool here = planned != nullptr && belongs_here(*planned);
  if (!here && !running_.contains(name)) return;
  const auto links =
      running_.try_emplace(name, sockets_, name, counts_, [this, name] { want_review(name); })
          .first;
  const bool has_steps = links->second.review(planned, {here, has_room(), queue_name_.get()});
  if (links->second.waits_for_room() && !std::exchange(warned_of_limit_, true))
    sockets_.broker.log().warning(LogArea::general, "{}, so further links do not start",
                                  link_limit_text(sockets_.broker, links_max_));
  if (has_steps)
    to_review_.insert(name);
  else if (links->second.empty())
    running_.erase(links);
  if (is_draining_) sockets_.loop.want_turn();  // A stop waits for the last link.
}

void FederationLinks::arm_poll() {
  if (!open_ || plan_.objects().empty() || std::exchange(polling_, true)) return;
  poll_timer_.expires_after(kFederationPoll);
  poll_timer_.async_wait([this, alive = std::weak_ptr<char>(alive_)](boost::system::error_code ec) {
    if (ec || alive.expired() || !open_) return;
    const LongTurns::Watch watch(sockets_.loop.long_turns(), "federation");
    polling_ = false;
    sockets_.loop.refresh();
    poll();
    arm_poll();
  });
}

void FederationLinks::poll() {
  const auto& objects = plan_.objects();
  auto at = polled_ ? objects.lower_bound(*polled_) : objects.begin();
  for (std::size_t cost = 0; at != objects.end() && cost < kFederationPollBudget; ++at, ++cost) {
    const auto& [name, object] = *at;
    const auto links = running_.find(name);
    const bool active = links != running_.end() && links->second.active();
    idle_in_round_ += count_idle(object, active ? links->second.size() : 0);
    const bool lacks_links = !active || links->second.waits_for_room();
    if (belongs_here(object) ? lacks_links && has_room() : active)
      want_review(name);
    else if (active && name.is_queue)
      cost += links->second.follow_consumers(*sockets_.broker.queues().served(object.uid));
  }
  polled_ = at == objects.end() ? Cursor() : Cursor(at->first);
  if (!polled_) idle_ = std::exchange(idle_in_round_, 0);
}

bool FederationLinks::list_next(Cursor& cursor, bool leads,
                                std::vector<boost::json::object>& rows) const {
  const auto* entry = plan_.next(cursor);
  if (entry == nullptr) return false;
  const auto& [name, object] = *entry;
  if (name.is_queue ? !sockets_.broker.queues().served().contains(object.uid) : !leads) return true;
  const auto links = running_.find(name);
  std::string why = obstacle();
  if (why.empty() && !has_room()) why = link_limit_text(sockets_.broker, links_max_);
  const auto idle = why.empty() ? FederationState::starting : FederationState::error;
  for (const auto& [key, upstream] : object.selection->upstreams) {
    const FederationRun* run = links == running_.end() ? nullptr : links->second.find(key);
    rows.push_back(run != nullptr ? run->row()
                                  : federation_link_row(name, key, *upstream, idle, why));
  }
  return true;
}

}  // namespace warren::server
