#include "node/bridges/shovels.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::server {

Shovels::Shovels(Links links, SocketShared& sockets)
    : links_(std::move(links)), sockets_(sockets) {}

Shovels::~Shovels() = default;

void Shovels::configure(const config::ShovelSettings& settings, bool plugin_enabled) {
  static_enabled_ = plugin_enabled;
  if (defaults_) return;
  defaults_ = shovel::Defaults{settings.predeclared, settings.tls_options};
  for (const auto& [name, value] : settings.static_shovels)
    static_definitions_.push_back({"/", "", name, value});
}

bool Shovels::may_run() {
  const Millis now = sockets_.loop.steady_ms();
  const bool passive = sockets_.broker.catalogue().cluster().site.passive();
  const Lead lead = open_ && defaults_ && !passive ? links_.lead(now) : Lead::none;
  return tenure_.update(lead, now, sockets_.broker.catalogue().members().size() < 2);
}

void Shovels::drain() {
  open_ = false;
  review_static();
  look();
}

bool Shovels::review_static() {
  if (!open_ || !static_enabled_ || sockets_.broker.catalogue().cluster().site.passive()) {
    for (auto& run : std::exchange(static_runs_, {})) retire(std::move(run));
    return false;
  }
  if (static_runs_.size() < static_definitions_.size())
    static_runs_.push_back(std::make_unique<ShovelRun>(
        sockets_, static_definitions_[static_runs_.size()], *defaults_, [] {}));
  return static_runs_.size() < static_definitions_.size();
}

void Shovels::look() {
  const bool may = may_run();
  if (may == runs_) return;
  runs_ = may;
  may ? want_review() : end();
}

void Shovels::tick() {
  look();
  for (const auto& [key, run] : shovels_) run->tick();
  for (const auto& run : static_runs_) run->tick();
  for (const auto& [key, run] : draining_) run->tick();
  if (review_static())
    links_.in_slices([this, alive = std::weak_ptr<char>(alive_)] {
      return !alive.expired() && review_static();
    });
}

void Shovels::end() {
  if (!shovels_.empty())
    sockets_.broker.log().info(LogArea::general, "{} shovels stop on this node", shovels_.size());
  for (auto& [key, run] : std::exchange(shovels_, {})) retire(std::move(run));
  to_start_.clear();
}

/// A standby takes no messages, so its shovels cannot end in order.
void Shovels::retire(std::unique_ptr<ShovelRun> run, bool is_deleted) {
  if (sockets_.broker.catalogue().cluster().site.passive()) return run->store_place(true);
  Key key(run->parameter().vhost, run->parameter().name);
  const auto at = draining_.emplace(std::move(key), std::move(run));
  at->second->drain([this, at, is_deleted] {
    if (!is_deleted) at->second->store_place(true);
    draining_.erase(at);
    want_review();
    sockets_.loop.want_turn();  // A stop may wait for this.
  });
}

/// Called during a catalogue change, possibly for thousands of parameters, so the review is
/// deferred.
void Shovels::want_review() {
  if (std::exchange(review_wanted_, true)) return;
  sockets_.loop.post([this, alive = std::weak_ptr<char>(alive_)] {
    if (alive.expired()) return;
    review_wanted_ = false;
    sockets_.loop.refresh();
    if (runs_) review();
  });
}

void Shovels::review() {
  std::map<Key, metadata::ParameterDef> wanted;
  for (auto& parameter : sockets_.broker.catalogue().parameters())
    if (parameter.component == shovel::kComponent)
      wanted.emplace(Key(parameter.vhost, parameter.name), std::move(parameter));
  for (auto at = shovels_.begin(); at != shovels_.end();) {
    const auto found = wanted.find(at->first);
    const bool stays = found != wanted.end() && found->second == at->second->parameter();
    if (stays) wanted.erase(found);
    at = stays ? std::next(at) : drop(at, found == wanted.end());
  }
  // A changed shovel starts when its predecessor has ended.
  for (const auto& [key, run] : draining_) wanted.erase(key);
  PlaceRecord::delete_unused(sockets_.broker);
  const bool starts = !to_start_.empty();
  to_start_ = std::move(wanted);
  if (starts || to_start_.empty()) return;
  links_.in_slices(
      [this, alive = std::weak_ptr<char>(alive_)] { return !alive.expired() && start_next(); });
}

bool Shovels::start_next() {
  if (to_start_.empty()) return false;
  const auto next = to_start_.extract(to_start_.begin());
  shovels_[next.key()] = std::make_unique<ShovelRun>(sockets_, next.mapped(), *defaults_,
                                                     [this, key = next.key()] { finished(key); });
  return !to_start_.empty();
}

Shovels::Runs::iterator Shovels::drop(Runs::iterator at, bool is_deleted) {
  const Key key = at->first;
  retire(std::move(at->second), is_deleted);
  const auto next = shovels_.erase(at);
  auto& events = sockets_.broker.events();
  if (!events.on()) return next;
  FieldTable data;
  data.set("name", FieldValue(key.second));
  data.set("vhost", FieldValue(key.first));
  events.emit("shovel.worker.removed", std::move(data));
  return next;
}

void Shovels::finished(const Key& key) {
  const auto run = shovels_.find(key);
  const auto all = sockets_.broker.catalogue().parameters();
  // A new shovel may have been defined under the same name, and must not be deleted.
  if (run == shovels_.end() ||
      std::find(all.begin(), all.end(), run->second->parameter()) == all.end())
    return;
  sockets_.broker.log().info(
      LogArea::general,
      "shovel '{}' in vhost '{}' has moved all that it was to move, and is deleted", key.second,
      key.first);
  sockets_.broker.apply(
      metadata::DeleteParameter{key.first, std::string(shovel::kComponent), key.second},
      [](const Result<void>&) {});  // retried later if there is no majority
}

bool Shovels::restart(const std::string& vhost, const std::string& name) {
  const auto running = shovels_.find({vhost, name});
  ShovelRun* run = running == shovels_.end() ? nullptr : running->second.get();
  for (const auto& one : static_runs_)
    if (run == nullptr && one->parameter().vhost == vhost && one->parameter().name == name)
      run = one.get();
  if (run != nullptr) run->restart();
  return run != nullptr;
}

std::vector<boost::json::object> Shovels::rows() const {
  std::vector<boost::json::object> out;
  for (const auto& run : static_runs_) out.push_back(run->row());
  if (!tenure_.is_leader()) return out;
  for (const auto& parameter : sockets_.broker.catalogue().parameters()) {
    if (parameter.component != shovel::kComponent) continue;
    const auto running = shovels_.find({parameter.vhost, parameter.name});
    out.push_back(running == shovels_.end() ? waiting_shovel_row(parameter)
                                            : running->second->row());
  }
  return out;
}

}  // namespace warren::server
