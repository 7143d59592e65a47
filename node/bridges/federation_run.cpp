#include "node/bridges/federation_run.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "node/net/socket_session.h"

namespace warren::server {

namespace {

constexpr std::size_t kBindingsPerStep = 64;

}  // namespace

FederationRun::FederationRun(SocketShared& shared, Definition definition, FederationCounts& counts,
                             std::function<void()> ended)
    : shared_(shared),
      definition_(std::move(definition)),
      id_(federation_link_id(definition_.object, definition_.key)),
      counts_(counts),
      ended_(std::move(ended)),
      changed_ms_(shared.loop.wall_ms()) {
  ++counts_[static_cast<std::size_t>(state_)];
  if (const auto& settings = definition_.upstream->settings())
    link_ = federation::make_link(*this, *settings, definition_.downstream);
}

FederationRun::~FederationRun() {
  if (counted()) --counts_[static_cast<std::size_t>(state_)];
  phase_ = Phase::over;
  if (link_) link_->stop();
}

Millis FederationRun::now() const { return shared_.loop.running_ms(); }

void FederationRun::prepare() {
  const FederatedName& object = definition_.object;
  const metadata::Vhost* vhost = shared_.broker.catalogue().find_vhost(object.vhost);
  if (link_ && !object.is_queue && vhost != nullptr) {
    const auto& all = vhost->bindings;
    auto at = last_binding_ ? all.upper_bound(*last_binding_)
                            : all.lower_bound({object.name, "", false, "", ""});
    for (std::size_t n = 1; at != all.end() && at->first.source == object.name; ++at, ++n) {
      link_->add_binding({at->second.routing_key, at->second.arguments});
      if (n < kBindingsPerStep) continue;
      last_binding_ = at->first;
      return;
    }
  }
  phase_ = Phase::started;
  last_binding_.reset();
  if (!link_) return status_changed();
  link_->start(now());
  links_.flush();
}

void FederationRun::binding_changed(const metadata::BindingDef& binding, bool added) {
  // prepare() will see the bindings behind its cursor as they are then.
  const bool is_ahead =
      prepares() && (!last_binding_ || *last_binding_ < metadata::binding_key(binding));
  if (!link_ || !counted() || is_ahead) return;
  const federation::Binding change{binding.routing_key, binding.arguments};
  added ? link_->add_binding(change) : link_->remove_binding(change);
  links_.flush();
}

void FederationRun::set_demand(bool has_consumer) {
  if (!link_) return;
  link_->set_demand(has_consumer);
  links_.flush();
}

void FederationRun::tick() {
  if (!link_ || prepares() || over()) return;
  links_.tick(*link_);
}

void FederationRun::restart() {
  if (!link_ || phase_ != Phase::started) return;
  link_->finish(false, now());  // finished() starts it again.
  links_.flush();
}

void FederationRun::finish(bool clean_up) {
  --counts_[static_cast<std::size_t>(state_)];
  const bool has_started = link_ && phase_ == Phase::started;
  phase_ = Phase::finishing;
  if (!has_started) return finished({});
  link_->finish(clean_up, now());
  links_.flush();
}

void FederationRun::connect(federation::End end, const shovel::Uri& uri) {
  links_.connect(*link_, end, uri,
                 fmt::format("{} ({})", description(),
                             end == federation::End::upstream ? "upstream end" : "downstream end"));
}

void FederationRun::finished(const std::string& problem) {
  if (phase_ == Phase::started) return link_->start(now());
  phase_ = Phase::over;
  if (!problem.empty())
    shared_.broker.log().warning(LogArea::general,
                                 "{} has ended, but its queue may remain on the upstream: {}",
                                 description(), problem);
  ended_();
}

void FederationRun::status_changed() {
  if (!counted()) return;
  const federation::LinkStatus current = status();
  --counts_[static_cast<std::size_t>(state_)];
  state_ = current.state;
  ++counts_[static_cast<std::size_t>(state_)];
  changed_ms_ = shared_.loop.wall_ms();
  Logger& log = shared_.broker.log();
  if (state_ == FederationState::running) {
    log.info(LogArea::general, "{} is connected to {}", description(), link_->uri().shown);
    if (!current.warning.empty())
      log.warning(LogArea::general, "{}: {}", description(), current.warning);
  } else if (state_ == FederationState::error) {
    const auto delay =
        link_ ? std::max(1U, definition_.upstream->settings()->reconnect_delay_s) : 0;
    log.warning(LogArea::general, "{} does not run: {}{}", description(), current.reason,
                delay > 0 ? fmt::format(" (it tries again every {} s)", delay) : "");
  }
  emit("federation.link.status");
}

federation::LinkStatus FederationRun::status() const {
  if (link_) return link_->status();
  federation::LinkStatus invalid;
  invalid.state = FederationState::error;
  invalid.reason = "the upstream's settings are invalid: ";
  for (const char c : definition_.upstream->settings().error().text)
    if (c != '\n' || invalid.reason.back() != ' ') invalid.reason += c == '\n' ? ' ' : c;
  return invalid;
}

std::string FederationRun::description() const {
  const FederatedName& object = definition_.object;
  return fmt::format("federation link of {} '{}' in vhost '{}' from upstream '{}'", object.type(),
                     object.name, object.vhost, definition_.upstream->name());
}

boost::json::object FederationRun::row() const {
  const federation::LinkStatus current = status();
  boost::json::object row = federation_link_row(
      definition_.object, definition_.key, *definition_.upstream, current.state, current.reason);
  row["last_changed"] = fmt::format("{:%Y-%m-%d %H:%M:%S}",
                                    fmt::localtime(static_cast<std::time_t>(changed_ms_ / 1000)));
  if (!link_) return row;
  const shovel::Uri& uri = link_->uri();
  row["uri"] = uri.shown;
  row["forwarded"] = current.forwarded;
  row["pending"] = current.pending;
  row["refused"] = current.refused + links_.kept_refusals();
  if (current.is_atomic) row["atomic"] = true;
  if (!current.warning.empty())
    row["warning"] = current.warning;
  else if (current.blocked)
    row["warning"] = "an alarm or a held queue in this cluster blocks the link";
  else if (uri.tls && !uri.is_here() && !uri.verifies_peer())
    row["warning"] = "the link does not verify the certificate of " + uri.shown;
  return row;
}

void FederationRun::emit(std::string_view event) const {
  auto& events = shared_.broker.events();
  if (!events.on()) return;
  FieldTable data;
  for (const auto& [key, value] : row())
    if (value.is_string()) data.set(std::string(key), FieldValue(std::string(value.get_string())));
  events.emit(event, std::move(data));
}

}  // namespace warren::server
