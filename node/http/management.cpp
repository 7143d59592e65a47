#include "node/http/management.h"

#include "node/http/api_guard.h"
#include "node/http/server/call.h"
#include "node/stats/sampler.h"

#include <algorithm>

namespace warren::http {

Management::~Management() {
  close(api_);
  close(metrics_);
  guard_->close();
}

void Management::close(Listeners& listeners) {
  for (const auto& listener : listeners) listener->close();
  listeners.clear();
}

Result<void> Management::open(Listeners& to, Service service, const Listener::Place& place, const std::string& protocol,
                              const char* purpose) {
  auto listener = std::make_shared<Listener>(std::move(service));
  if (auto opened = listener->open(place); !opened) return opened;
  auto& shown = &to == &api_ ? shown_api_ : shown_metrics_;
  shown.push_back({protocol, place.address.empty() ? "[::]" : place.address, listener->port(), purpose});
  to.push_back(std::move(listener));
  return {};
}

Result<void> Management::open_api() {
  const auto& settings = node_.settings().http;
  const auto service = [&node = node_, guard = guard_] {
    return Service{node,
                   [guard](Request request, std::function<void(Response)> answer) {
                     guard->serve(std::move(request), std::move(answer));
                   },
                   [guard](const Request& request, const auto& done) { guard->trusts(request, done); },
                   nullptr, true};
  };
  Result<void> opened;
  if (settings.port) opened = open(api_, service(), {settings.address, *settings.port, nullptr}, "http", "HTTP API");
  if (opened && settings.tls_port)
    opened = open(api_, service(), {settings.tls_address, *settings.tls_port, &settings.tls}, "https", "HTTP API over TLS (HTTPS)");
  if (!opened) return opened;
  for (const auto& one : shown_api_)
    node_.log().info(LogArea::general, "Management plugin: {} listener started on port {}",
                     one.protocol == "https" ? "HTTPS (TLS)" : "HTTP (non-TLS)", one.port);
  return opened;
}

Result<void> Management::open_metrics() {
  const auto& settings = node_.settings().http;
  const auto service = [&node = node_, guard = guard_] {
    return Service{node,
                   [guard](const Request& request, const std::function<void(Response)>& answer) {
                     guard->serve_metrics(request, answer);
                   },
                   [](const Request&, const std::function<void(const Result<void>&)>& done) {
                     done(make_error(Errc::permission_denied, "the metrics port takes no large requests"));
                   },
                   nullptr};
  };
  Result<void> opened;
  if (settings.metrics_port && !guard_->settings().metrics_only_tls)
    opened = open(metrics_, service(), {settings.metrics_address, *settings.metrics_port, nullptr}, "http/prometheus",
                  "Prometheus exporter API over HTTP");
  if (opened && settings.metrics_tls_port)
    opened = open(metrics_, service(), {settings.metrics_tls_address, *settings.metrics_tls_port, &settings.metrics_tls},
                  "https/prometheus", "Prometheus exporter API over TLS (HTTPS)");
  if (!opened) return opened;
  for (const auto& one : shown_metrics_)
    node_.log().info(LogArea::general, "Prometheus metrics: {} listener started on port {}",
                     one.protocol.starts_with("https") ? "HTTPS (TLS)" : "HTTP (non-TLS)", one.port);
  return opened;
}

void Management::show_listeners() {
  node_.plugin_listeners = shown_api_;
  node_.plugin_listeners.insert(node_.plugin_listeners.end(), shown_metrics_.begin(), shown_metrics_.end());
}

Result<void> Management::apply(const std::vector<std::string>& plugins) {
  // Plugins that add pages to the management bring it with them.
  const bool api = std::any_of(plugins.begin(), plugins.end(), [](const std::string& name) {
    return name.ends_with("_management") || name == "rabbitmq_top";
  });
  const bool metrics = std::find(plugins.begin(), plugins.end(), "rabbitmq_prometheus") != plugins.end();
  Result<void> applied;
  if (!api && !api_.empty()) {
    close(api_);
    node_.log().info(LogArea::general, "management listener stopped");
  }
  if (!metrics) close(metrics_);
  if (api && api_.empty()) applied = open_api();
  if (!applied) close(api_);
  // A port that is taken closes none of the others.
  if (metrics && metrics_.empty())
    if (auto opened = open_metrics(); !opened) {
      close(metrics_);
      applied = opened;
    }
  if (api_.empty()) shown_api_.clear();
  if (metrics_.empty()) shown_metrics_.clear();
  show_listeners();
  const auto& settings = node_.settings().http;
  const bool rates = !api_.empty() && !settings.disable_stats && settings.rates_mode != "none";
  if (rates || !metrics_.empty())
    server::Sampler::of(node_).keep(true);
  else
    node_.sampler = nullptr;
  return applied;
}

}  // namespace warren::http
