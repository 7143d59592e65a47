// What a node says of itself: status, cluster_status, environment, alarms, listeners, logs, checks.

#include "base/error_cause.h"
#include "base/regular_file.h"
#include "base/text.h"
#include "cluster/transport/sockets/renewal_status.h"
#include "cluster/transport/sockets/tls_files.h"
#include "node/app/maintenance.h"
#include "node/config/formats/values.h"
#include "node/config/listener_tls.h"
#include "node/config/listing.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/host/log_follower.h"
#include "node/control/resources/memory_report.h"
#include "node/control/verdict/conditions.h"
#include "node/net/client_ports.h"
#include "node/runtime/certificate_expiry.h"
#include "node/runtime/cluster_service.h"
#include "cluster/lifecycle/peer_status.h"
#include "node/runtime/node_facts.h"
#include "node/runtime/version.h"
#include "node/runtime/warning_watch.h"
#include "node/stats/figures.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fstream>

namespace warren::server {

namespace json = boost::json;

namespace {

json::object totals(const AdminCall& call) {
  std::uint64_t connections = 0;
  for (const auto& [id, session] : call.broker().sessions()) connections += session->vhost_name().empty() ? 0 : 1;
  return {{"connection_count", connections}, {"queue_count", call.broker().queues().served().size()},
          {"virtual_host_count", call.broker().catalogue().vhosts().size()}};
}

void status(AdminCall& call) {
  const auto& settings = call.node.settings();
  utsname os{};
  uname(&os);
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  App* const serving = call.node.app();
  const std::int64_t processes = serving != nullptr ? values_of(call.node)[NodeColumns::proc_used] : 0;
  const std::int64_t sockets_limit =
      serving != nullptr ? serving->ports().sockets().descriptor_max : static_cast<std::int64_t>(files.rlim_cur);
  json::object tags;
  for (const auto& [key, value] : settings.cluster.node_tags) tags[key] = value;
  json::object out{
      {"node", settings.node_name}, {"app_running", call.app != nullptr}, {"os", os.sysname},
      {"pid", getpid()}, {"product_name", "Warren"}, {"product_version", kVersion},
      {"rabbitmq_version", compatible_version(call.node)}, {"erlang_version", kRuntime}, {"crypto_lib_version", "OpenSSL 3"},
      {"uptime", call.node.uptime_ms() / 1000}, {"compat_level", compat_level_name(compat_level(call.node))},
      {"is_under_maintenance", call.app != nullptr && call.app->maintenance().draining()}, {"run_queue", 0},
      {"processes", json::object{{"used", processes}, {"limit", kNominalProcessLimit}}},
      {"net_ticktime", settings.cluster.net_ticktime_ms / 1000}, {"tags", tags}, {"alarms", alarms_json(call.node)},
      {"listeners", listeners_json(call.node)}, {"data_directory", settings.data_dir},
      {"raft_data_directory", settings.data_dir + "/store"},
      {"config_files", strings_json(call.node.config().files())},
      {"log_files", strings_json(call.node.log().places())}, {"active_plugins", strings_json(call.node.running_plugins())},
      {"enabled_plugin_file", settings.enabled_plugins_file},
      {"file_descriptors",
       json::object{{"total_limit", static_cast<std::uint64_t>(files.rlim_cur)}, {"total_used", open_files()},
                    {"sockets_limit", sockets_limit},
                    {"sockets_used", call.app ? call.broker().sessions().size() : 0}}}};
  if (call.app != nullptr) {
    const auto& monitor = call.app->monitor();
    const auto& limits = monitor.settings();
    out["vm_memory_calculation_strategy"] = "rss";
    out["vm_memory_high_watermark_setting"] =
        limits.memory_absolute ? json::object{{"absolute", *limits.memory_absolute}}
                               : json::object{{"relative", limits.memory_relative}};
    out["vm_memory_high_watermark_limit"] = monitor.memory_limit();
    out["disk_free_limit"] = monitor.disk_limit();
    out["disk_free"] = monitor.disk_free();
  }
  if (call.app == nullptr) return call.sink->done(out);
  report_memory(call, "status", [before = std::move(out)](const AdminCall& call, json::object report) {
    json::object out = before, memory = std::move(report.at("memory").as_object());
    const json::value& rss = report.at("total");
    memory["total"] = json::object{{"rss", rss}, {"allocated", rss}, {"erlang", rss}};
    memory["strategy"] = "rss";
    out["memory"] = std::move(memory);
    out["memory_limit"] = report.at("limit");
    out["largest_clients"] = std::move(report.at("largest_clients"));
    out["totals"] = totals(call);
    call.sink->done(out);
  });
}

void environment(AdminCall& call) {
  json::array settings;
  for (const auto& [key, value, source] : config::list_settings(call.node.config()))
    settings.push_back(json::object{{"key", key}, {"value", value}, {"source", source}});
  call.sink->done(json::object{{"settings", settings}});
}

void set_env(AdminCall& call) {
  if (auto set = call.node.set_env(call.text("name"), call.text("value")); !set) return call.sink->fail(set.error());
  done(call);
}

void version_info(AdminCall& call) {
  call.sink->done(json::object{{"product_name", "Warren"}, {"product_version", kVersion},
                               {"rabbitmq_version", compatible_version(call.node)}, {"runtime", kRuntime}});
}

void listeners(AdminCall& call) { call.sink->done(json::object{{"listeners", listeners_json(call.node)}}); }

void alarms(AdminCall& call) {
  json::array all = alarms_json(call.node);
  json::array local;
  for (const auto& alarm : all)
    if (alarm.at("node").as_string() == call.node.settings().node_name) local.push_back(alarm);
  json::object out{{"alarms", std::move(all)}, {"local", std::move(local)}};
  if (const MetadataGroup* group = call.app != nullptr ? call.app->group() : nullptr) {
    call.app->review_pause();
    if (const auto reason = group->standings().of(group->self()).why_not(membership::Ability::write))
      out["fault"] = group->table().describe(group->self(), *reason);
    else if (call.app->ports().has_failed())
      out["fault"] = call.node.settings().node_name + " cannot open its client ports";
  }
  call.sink->done(std::move(out));
}

void message(AdminCall& call, std::string text) { call.sink->done(json::object{{"message", std::move(text)}}); }

void metadata_initialized(AdminCall& call) {
  if (call.app == nullptr) return call.sink->fail(Errc::unavailable, "the metadata store is not open");
  message(call, "Metadata store on node " + call.node.settings().node_name + " is initialized");
}

// ---- limits and logs ----------------------------------------------------------------------------

/// "1GB", "512MiB" or a number, in bytes.
std::optional<std::int64_t> bytes_of(const json::value* value) {
  if (value == nullptr) return std::nullopt;
  if (value->is_int64()) return value->as_int64();
  if (value->is_uint64()) return static_cast<std::int64_t>(value->as_uint64());
  if (!value->is_string()) return std::nullopt;
  const auto bytes = config::parse_size(std::string(value->as_string()));
  if (!bytes) return std::nullopt;
  return *bytes;
}

std::optional<double> share_of(const json::value* value) {
  return value != nullptr && value->is_number() ? std::optional(value->to_number<double>()) : std::nullopt;
}

void set_memory_limit(AdminCall& call) {
  const auto relative = share_of(call.args.if_contains("relative"));
  const auto absolute = bytes_of(call.args.if_contains("absolute"));
  if (!relative && !absolute)
    return call.sink->fail(Errc::invalid_argument, "expected a fraction of memory or a size such as 1GB");
  call.app->monitor().set_memory_limit(relative, absolute);
  call.app->check_resources();
  done(call);
}

void set_disk_limit(AdminCall& call) {
  const auto relative = share_of(call.args.if_contains("mem_relative"));
  const auto absolute = bytes_of(call.args.if_contains("absolute"));
  if (!relative && !absolute)
    return call.sink->fail(Errc::invalid_argument, "expected a size such as 1GB or a multiple of memory");
  call.app->monitor().set_disk_limit(relative, absolute);
  call.app->check_resources();
  done(call);
}

/// An alarm raised by hand is a limit out of reach, until it is cleared or another limit is set.
/// Owner: the table of methods.
class HandAlarms {
 public:
  void change(AdminCall& call) {
    const std::string resource = call.text("resource");
    if (resource != "memory" && resource != "disk")
      return call.sink->fail(Errc::invalid_argument,
                             fmt::format("unknown resource '{}': expected memory or disk", resource));
    resource == "memory" ? memory(call.app->monitor(), call.flag("active"))
                         : disk(call.app->monitor(), call.flag("active"));
    call.app->check_resources();
    done(call);
  }

 private:
  static constexpr std::int64_t kNoMemory = 0, kAllDisk = INT64_MAX;

  void memory(ResourceMonitor& monitor, bool active) {
    if ((monitor.settings().memory_absolute == kNoMemory) == active) return;
    if (!active) return monitor.set_memory_limit(memory_before_.memory_relative, memory_before_.memory_absolute);
    memory_before_ = monitor.settings();
    monitor.set_memory_limit({}, kNoMemory);
  }
  void disk(ResourceMonitor& monitor, bool active) {
    const bool raised = !monitor.settings().disk_relative && monitor.settings().disk_absolute == kAllDisk;
    if (raised == active) return;
    if (!active) return monitor.set_disk_limit(disk_before_.disk_relative, disk_before_.disk_absolute);
    disk_before_ = monitor.settings();
    monitor.set_disk_limit({}, kAllDisk);
  }

  config::AlarmSettings memory_before_, disk_before_;
};

void set_log_level(AdminCall& call) {
  const auto level = config::parse_log_level(call.text("level"));
  if (!level) return call.sink->fail(Errc::invalid_argument, fmt::format("unknown log level '{}'", call.text("level")));
  const std::string category = call.text("category");
  if (category.empty() || category == "default") {
    call.node.log().set_level(*level);
    return done(call);
  }
  const auto area = config::parse_log_area(category);
  if (!area) return call.sink->fail(Errc::invalid_argument, fmt::format("unknown log category '{}'", category));
  call.node.log().set_level(*area, *level);
  done(call);
}

void rotate_logs(AdminCall& call) {
  call.node.loop().background().run([&log = call.node.log(), sink = call.sink] {
    return [sink, rotated = log.rotate()] {
      if (!rotated) return sink->fail(rotated.error());
      sink->done(json::object{});
    };
  });
}

void log_location(AdminCall& call) {
  call.sink->done(json::object{{"locations", strings_json(call.node.log().places())}});
}

void log_tail(AdminCall& call) {
  // Waits for the log's thread, too.
  const auto wanted = static_cast<std::size_t>(std::max<std::int64_t>(0, call.number("number", 50)));
  call.node.loop().background().run([&log = call.node.log(), path = call.node.settings().logs.path, wanted, sink = call.sink] {
    log.flush();
    json::array out;
    for (const auto& line : last_log_lines(path, wanted)) out.push_back(json::string(line));
    return [sink, out = std::move(out)] { sink->done(json::object{{"lines", out}}); };
  });
}

void memory_breakdown(AdminCall& call) {
  report_memory(call, "memory_breakdown", [](const AdminCall& call, const json::object& report) { call.sink->done(report); });
}

void node_warnings(AdminCall& call) { call.sink->done(call.node.warnings->report()); }

void cookie_hash(AdminCall& call) {
  call.sink->done(json::object{{"hash", call.node.cookie().erlang_hash()}});
}

/// The listeners that fail the check because of one of `files`, with the paths of their certificates.
std::vector<json::object> listeners_using(const AdminCall& call, const std::set<std::string>& files) {
  std::vector<json::object> rows;
  for (const auto& listener : listeners_json(call.node)) {
    const std::string_view protocol = listener.at("protocol").as_string();
    auto tls = config::tls_of_protocol(call.node.config(), protocol).value_or(config::TlsSettings{});
    const bool is_inter_node = protocol == "clustering";
    if (is_inter_node) {
      tls.cert_file = transport::tls_in_use().certificate;
      tls.ca_file = transport::tls_in_use().ca;
    }
    if (!files.contains(tls.cert_file) && !(is_inter_node && files.contains(tls.ca_file))) continue;
    json::object& row = rows.emplace_back(listener.as_object());
    row["certfile"] = tls.cert_file;
    row["cacertfile"] = tls.ca_file;
  }
  return rows;
}

/// Adds the times, in UTC, at which the listeners' certificates expire before `limit_ms`. It waits for the disc.
void add_expiry_times(std::vector<json::object>& listeners, Millis limit_ms) {
  ExpiryReader reader;
  for (json::object& listener : listeners)
    for (const std::string key : {"certfile", "cacertfile"}) {
      const std::string path(listener.at(key).as_string());
      json::array times;
      for (const CertificateExpiry& one : reader.read({net::CertificateFile{path}}, 0))
        if (one.path == path && one.wall_ms <= limit_ms)
          times.emplace_back(fmt::format("{:%F %T}", fmt::gmtime(static_cast<std::time_t>(one.wall_ms / 1000))));
      listener[key + "_expires_on"] = std::move(times);
    }
}

void fail_with_listeners(const AdminCall& call, const Error& error, std::vector<json::object> rows, Millis limit_ms) {
  call.node.loop().background().run([sink = call.sink, error, rows = std::move(rows), limit_ms]() mutable {
    add_expiry_times(rows, limit_ms);
    return [sink, error, rows = std::move(rows)] {
      for (const json::object& row : rows) sink->row(row);
      sink->fail(error);
    };
  });
}

/// Judges the certificates in `files` as the table of conditions does, but with the caller's notice.
void answer_about_certificates(const AdminCall& call, const std::set<std::string>& files,
                               const std::set<CertificateExpiry>& read, Millis notice_ms, const std::string& notice) {
  const Millis now = call.node.loop().wall_ms();
  for (const std::string& file : files)
    if (std::ranges::count(read, file, &CertificateExpiry::path) == 0)
      return call.sink->fail(Errc::io, "no certificate can be read from " + file);
  std::string lines;
  std::set<std::string> expiring;
  for (CertificateExpiry one : read) {
    one.warn_from_ms = one.wall_ms - notice_ms;
    if (conditions_of(NodeFacts{.now_ms = now, .certificates = {one}}).empty()) continue;
    lines += "\n" + one_line(fmt::format("{} ends {:%b %e %T %Y} GMT ({})", one.ldap_name,
                                         fmt::gmtime(static_cast<std::time_t>(one.wall_ms / 1000)), one.path));
    expiring.insert(one.path);
  }
  if (lines.empty()) return call.sink->done(json::object{});
  const Error error =
      make_error(Errc::unavailable, fmt::format("Certificates that expire within {}:{}", notice, lines), Cause::several_lines);
  if (!call.flag("name_listeners")) return call.sink->fail(error);
  fail_with_listeners(call, error, listeners_using(call, expiring), now + notice_ms);
}

/// Checks the chains that the TLS listeners show to clients, and the chain and the CA between nodes.
void certificate_expiration(AdminCall& call) {
  static constexpr std::pair<std::string_view, int> kUnits[] = {
      {"days", 1}, {"weeks", 7}, {"months", 30}, {"years", 365}};
  const std::string unit = call.text("unit", "weeks");
  int days = 0;
  for (const auto& [name, length] : kUnits)
    if (unit == name || unit + "s" == name) days = length;
  const std::int64_t within = call.number("within", 4);
  if (days == 0 || within < 0 || within > 10'000)
    return call.sink->fail(Errc::invalid_argument, "--within needs a number, --unit days, weeks, months or years");
  // After a rejected renewal, the files say nothing about the certificate in use.
  if (const std::string why = transport::RenewalStatus::of_process().rejection(); !why.empty())
    return call.sink->fail(Errc::unavailable, why);
  const auto& settings = call.node.settings();
  std::set<std::string> files{settings.tls.cert_file, settings.http.tls_port ? settings.http.tls.cert_file : "",
                              settings.http.metrics_tls_port ? settings.http.metrics_tls.cert_file : "",
                              transport::tls_in_use().certificate, transport::tls_in_use().ca};
  for (const auto& listener : listeners_json(call.node))
    if (const auto tls = config::tls_of_protocol(call.node.config(), listener.at("protocol").as_string()))
      files.insert(tls->cert_file);
  files.erase("");
  constexpr Millis kDayMs = 86'400'000;
  call.node.loop().background().run([call, files, notice_ms = within * days * kDayMs, notice = fmt::format("{} {}", within, unit)] {
    std::set<net::CertificateFile> named;
    for (const std::string& file : files) named.insert(net::CertificateFile{file});
    return [call, files, notice_ms, notice, read = ExpiryReader().read(named, 0)] {
      answer_about_certificates(call, files, read, notice_ms, notice);
    };
  });
}

void suspend_listeners(AdminCall& call) {
  call.app->ports().close();
  done(call);
}

void resume_listeners(AdminCall& call) {
  if (call.app->maintenance().draining())
    return call.sink->fail(Errc::conflict, "the node is in maintenance mode; `rabbitmq-upgrade revive` ends it");
  if (auto resumed = call.app->ports().open(); !resumed)
    return call.sink->fail(resumed.error());
  if (!call.app->ports().paused()) return done(call);
  call.sink->done(json::object{{"warnings", json::array{"The node is in a minority, or its disc hangs: it listens when that has ended."}}});
}

/// Those of `all` that are not among `others`.
json::array without(const std::vector<std::string>& all, const std::vector<std::string>& others) {
  json::array out;
  for (const auto& name : all)
    if (std::find(others.begin(), others.end(), name) == others.end()) out.emplace_back(name);
  return out;
}

void plugins_changed(AdminCall& call) {
  const std::vector<std::string> before = call.node.running_plugins();
  call.node.use_plugins_file();
  if (auto applied = call.node.plugins_changed(); !applied)
    return call.sink->fail(applied.error());
  const std::vector<std::string>& after = call.node.running_plugins();
  // Other nodes name this node's listeners to their clients.
  if (call.node.app() != nullptr && after != before)
    call.node.cluster().peer_status().tell_members(1'000, [] {});
  // A closed port fails the command that enables its plugin, and a repetition of that command.
  if (const App* app = call.node.app())
    for (const std::string& plugin : after) {
      if (after != before && std::find(before.begin(), before.end(), plugin) != before.end()) continue;
      if (const auto open = app->ports().check_ports_of(plugin); !open)
        return call.sink->fail(open.error());
    }
  call.sink->done(json::object{{"started", without(after, before)}, {"stopped", without(before, after)}});
}

void list_plugins(AdminCall& call) {
  for (const auto& name : call.node.running_plugins())
    call.sink->row({{"name", name}, {"version", compatible_version(call.node)}, {"running", true}});
  if (!call.node.settings().enabled_plugins) return done(call);
  call.sink->done(json::object{{"enabled_by_variable", strings_json(call.node.enabled_plugins())}});
}

void plugin_directories(AdminCall& call) {
  call.sink->done(json::object{{"plugin_archives_directory", ""}, {"plugin_expansion_directory", ""},
                               {"enabled_plugins_file", call.node.settings().enabled_plugins_file}});
}

}  // namespace

void add_status_methods(AdminTable& table) {
  table["node_warnings"] = reading(Needs::nothing, node_warnings);
  table["status"] = reading(Needs::nothing, status);
  table["environment"] = reading(Needs::nothing, environment);
  table["set_env"] = {Needs::app, set_env};
  table["version_info"] = reading(Needs::nothing, version_info);
  table["listeners"] = reading(Needs::nothing, listeners);
  table["alarms"] = reading(Needs::nothing, alarms);
  add_check_methods(table);
  table["check_virtual_hosts"] = reading(Needs::app, done);
  table["check_certificate_expiration"] = reading(Needs::nothing, certificate_expiration);
  table["check_if_metadata_store_initialized"] = reading(Needs::nothing, metadata_initialized);
  table["set_vm_memory_high_watermark"] = {Needs::app, set_memory_limit};
  table["set_disk_free_limit"] = {Needs::app, set_disk_limit};
  table["set_resource_alarm"] = {Needs::app, [hand = std::make_shared<HandAlarms>()](AdminCall& call) { hand->change(call); }};
  table["set_log_level"] = {Needs::nothing, set_log_level};
  table["rotate_logs"] = {Needs::nothing, rotate_logs};
  table["log_location"] = reading(Needs::nothing, log_location);
  table["log_tail"] = reading(Needs::nothing, log_tail);
  table["memory_breakdown"] = reading(Needs::app, memory_breakdown, Awaits::catalogue);
  table["erlang_cookie_hash"] = reading(Needs::nothing, cookie_hash);
  table["suspend_listeners"] = {Needs::app, suspend_listeners};
  table["resume_listeners"] = {Needs::app, resume_listeners};
  table["force_gc"] = reading(Needs::nothing, done);
  table["plugins_changed"] = {Needs::nothing, plugins_changed};
  table["list_plugins"] = reading(Needs::nothing, list_plugins);
  table["plugin_directories"] = reading(Needs::nothing, plugin_directories);
}

}  // namespace warren::server
