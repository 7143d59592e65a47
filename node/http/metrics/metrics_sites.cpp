#include "node/http/metrics/metrics_sites.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>
#include <string_view>

#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/last_backup.h"
#include "node/http/lists/rows.h"
#include "node/standby/service/standby_service.h"

namespace warren::http {

namespace {

std::string cluster_label(server::Node& node) {
  return labels({{"rabbitmq_cluster", node.app()->broker().options().cluster_name}});
}

void put_following(MetricsText& text, const boost::json::object& status, const std::string& label) {
  const std::string_view link = text_view_in(status, "link");
  text.one("warren_standby_link_up", Metric::gauge, "1: this standby is connected to its primary",
           link == "copying" || link == "following" ? 1 : 0, label);
  if (const auto* lag = status.if_contains("lag_seconds"); lag != nullptr && lag->is_number())
    text.one("warren_standby_lag_seconds", Metric::gauge,
             "Age of the newest state of the primary that this standby holds completely",
             lag->to_number<double>(), label);
  if (const auto* lag = status.if_contains("lag_messages"); lag != nullptr && lag->is_number())
    text.one("warren_standby_lag_messages", Metric::gauge,
             "Messages that are known to be on the primary and not yet on this standby",
             lag->to_number<double>(), label);
}

void put_followers(MetricsText& text, const boost::json::object& status, const std::string& label) {
  const auto connected = static_cast<double>(std::ranges::count_if(
      array_in(status, "standbys"), [](const auto& row) { return flag_in(row, "connected"); }));
  text.one("warren_standbys_connected", Metric::gauge,
           "Standby clusters that are connected to this primary", connected, label);
}

}  // namespace

void put_last_backup(MetricsText& text, server::Node& node) {
  const auto last = broker::last_backup(node.app()->broker().catalogue());
  if (!last) return;
  const std::string label = cluster_label(node);
  text.one("warren_last_backup_timestamp_seconds", Metric::gauge,
           "Unix time at which the last complete backup began",
           static_cast<double>(last->began_ms) / 1000, label);
  text.one("warren_last_backup_duration_seconds", Metric::gauge,
           "Time that the last complete backup took",
           static_cast<double>(last->ended_ms - last->began_ms) / 1000, label);
  text.one("warren_last_backup_messages", Metric::gauge, "Messages in the last complete backup",
           static_cast<double>(last->messages), label);
  text.one("warren_last_backup_bytes", Metric::gauge, "Size of the last complete backup",
           static_cast<double>(last->bytes), label);
}

void put_standby(MetricsText& text, server::Node& node) {
  if (!node.standby) return;
  const boost::json::object status = node.standby->status();
  const std::string label = cluster_label(node);
  const std::string_view role = text_view_in(status, "role");
  text.family("warren_site_role", Metric::gauge, "1 for the role that this cluster has");
  for (const std::string_view name : {"primary", "handing_over", "standby", "fenced"})
    text.series(label + "," + labels({{"role", name}}), name == role ? 1 : 0);
  if (role == "standby") put_following(text, status, label);
  if (role == "primary" && flag_in(status, "has_credential")) put_followers(text, status, label);
}

}  // namespace warren::http
