// The order in which sources are read, and what contradicts what.

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <set>

#include "node/config/advanced.h"
#include "node/config/config.h"
#include "node/config/decryption.h"
#include "node/config/discovery.h"
#include "node/config/erl_args.h"
#include "node/config/examined_config.h"
#include "node/config/formats/conf_file.h"
#include "node/config/formats/log_format.h"
#include "node/config/formats/text_file.h"
#include "node/config/formats/values.h"
#include "node/config/image_variables.h"
#include "node/config/legacy_listener.h"
#include "node/config/listener_tls.h"
#include "node/config/login_settings.h"
#include "node/config/oauth_settings.h"
#include "node/config/plugins.h"
#include "node/config/protection.h"
#include "node/config/settings.h"

namespace warren::config {

namespace {

/// Another value of these settings would mean another address, identity or check, or stop the node.
bool needs_exact_value(std::string_view key) {
  constexpr std::string_view kEndings[] = {"port", ".port_range.min", ".ordinal_start", "_san_index", ".depth", ".min_length",
                                           "net_ticktime", "_override_value"};
  return key.starts_with("warren.") || std::ranges::any_of(kEndings, [key](auto end) { return key.ends_with(end); });
}

/// RabbitMQ allows wider ranges. Returns the value that replaces a number outside of ours.
std::optional<std::int64_t> nearest_in_range(const OptionSpec& spec, std::string_view text) {
  if (spec.state == OptionState::accepted || needs_exact_value(spec.key)) return std::nullopt;
  const auto value = parse_option({.key = spec.key, .type = spec.type, .unit = spec.unit}, text);
  const std::int64_t* number = value ? std::get_if<std::int64_t>(&*value) : nullptr;
  if (number == nullptr || (*number >= spec.min && *number <= spec.max)) return std::nullopt;
  return std::clamp(*number, spec.min, spec.max);
}

/// Fills one Config. Owner: load_config's stack.
class Loader {
 public:
  Loader(const EnvView& env, const FileSystem& files, NodeEnv node_env)
      : env_(env), files_(files), out_(std::move(node_env)) {}

  ExaminedConfig run(const std::vector<Override>& overrides);

 private:
  void note(const Result<void>& done) {
    if (!done) faults_.push_back(done.error());
  }
  Result<void> read_main_file();
  Result<void> read_conf(const std::string& path);
  Result<void> read_terms(const std::string& path);
  void apply(const std::string& key, const std::string& value, const Origin& origin);
  void apply_variables();
  Result<void> apply_image_variables();
  Result<void> apply_erlang_arguments(const VariableValue& given);
  void apply_terms(const AdvancedText& text, const Origin* origin);
  Result<void> apply_legacy_listener();
  std::string listeners_given() const;
  void apply_log_levels(const std::string& spec, const Origin& origin);
  std::vector<std::string> further_files() const;
  void check();
  void check_variables();
  Result<void> check_discovery() const;
  void check_plugins();
  void check_backends();
  std::string origin_of(std::string_view key) const;
  void no_effect(std::string line);
  void tell_without_effect();

  const EnvView& env_;
  const FileSystem& files_;
  Config out_;
  std::vector<Error> faults_;
  std::set<std::string> foreign_seen_;
  std::vector<UnreadSetting> unread_, legacy_tls_options_;
  std::vector<std::string> without_effect_;  ///< what was asked for and does nothing here, each once
};

void Loader::apply(const std::string& key, const std::string& value, const Origin& origin) {
  const OptionSpec* spec = find_option(key);
  if (key.starts_with(kLegacyTlsPrefix)) {
    legacy_tls_options_.push_back({key, value, origin});
    return;
  }
  if (spec == nullptr) {
    for (const auto& foreign : foreign_prefixes()) {
      if (!key.starts_with(foreign.prefix)) continue;
      // Close to a key of ours it is a slip of the pen, not a key of a plugin.
      // Plugins repeat the broker's own options under their prefix.
      const bool is_known = key.ends_with(".crl_check") || find_option(key.substr(key.find('.') + 1)) != nullptr;
      const std::string near = is_known ? "" : nearest_key(key);
      if (!near.empty() && near.size() + 1 >= key.size() && near.size() <= key.size() + 1 &&
          near.substr(0, near.rfind('.')) == key.substr(0, key.rfind('.'))) {
        break;
      }
      unread_.push_back({key, value, origin});
      if (std::string_view(foreign.feature).starts_with("parts of")) {
        no_effect(fmt::format("{}: {} configures {} that this server does not have", origin.text(), key, foreign.feature));
      } else if (foreign_seen_.insert(foreign.prefix).second) {
        no_effect(fmt::format("{}: {}* configures {}, which this server does not have", origin.text(),
                                   foreign.prefix, foreign.feature));
      }
      return;
    }
  }
  std::string taken = key == "frame_max" && value == "0" ? "128MiB" : value;
  if (const auto nearest = spec == nullptr ? std::nullopt : nearest_in_range(*spec, taken)) {
    taken = std::to_string(*nearest);
    out_.warn(fmt::format("{}: {} = {} is out of range, so the node uses {}{}{}", origin.text(), key, value, taken,
                          spec->unit[0] == '\0' ? "" : " ", spec->unit));
  }
  auto done = out_.set(key, taken, origin);
  if (!done) return note(make_error(done.error().code, origin.text() + ": " + done.error().text));
  if (spec->state == OptionState::accepted) no_effect(fmt::format("{}: {}. {}", origin.text(), spec->key, spec->doc));
  if (key == "warren.confirm_after" && (value == "leader" || value == "majority-memory"))
    no_effect(fmt::format("{}: {} = {} means majority-disc: a message is confirmed when a majority of the "
                          "copies has it on disc", origin.text(), key, value));
}

Result<void> Loader::read_conf(const std::string& path) {
  auto text = read_text(files_, path);
  if (!text) return text.error();
  auto parsed = parse_conf(text.value(), path, env_, &faults_);
  if (!parsed) return parsed.error();
  out_.add_file(path);
  for (const auto& line : parsed.value().notes) out_.warn(line);
  for (const auto& line : parsed.value().lines) {
    const auto value = plain_conf_value(find_option(line.key), line.value, out_.env().advanced_config_file, files_);
    if (value) apply(line.key, *value, Origin{OriginKind::file, line.where()});
    else note(make_error(value.error().code, line.where() + ": " + value.error().text));
  }
  return {};
}

Result<void> Loader::read_terms(const std::string& path) {
  auto text = read_text(files_, path);
  if (!text) return text.error();
  auto parsed = parse_advanced(text.value(), path, [this](const std::string& name) { return files_.read(name); }, &faults_);
  if (!parsed) return parsed.error();
  out_.add_file(path);
  apply_terms(*parsed, nullptr);
  return {};
}

/// Without an `origin` each line has that of its file.
void Loader::apply_terms(const AdvancedText& text, const Origin* origin) {
  for (const auto& line : text.notes) no_effect(line);
  for (const auto& pattern : text.replaces) {
    out_.clear_all(pattern);
    out_.unset(pattern.substr(0, pattern.find(".$")));
  }
  for (const auto& line : text.lines)
    apply(line.key, line.value, origin ? *origin : Origin{OriginKind::file, line.where()});
}

Result<void> Loader::apply_legacy_listener() {
  const auto settings = legacy_listener_settings(out_, legacy_tls_options_);
  if (!settings) return settings.error();
  for (const auto& setting : *settings)
    apply(setting.key, setting.value, setting.origin);
  if (out_.get_bool("management.listener.ssl")) return {};
  for (const auto& option : legacy_tls_options_) no_effect(fmt::format("{}: {}. The listener has no TLS", option.origin.text(), option.key));
  if (out_.has_value("management.listener.port") && out_.get_int("management.listener.port") != out_.get_int("management.tcp.port"))
    no_effect(origin_of("management.listener.port") + ". management.tcp.port takes precedence");
  return {};
}

Result<void> Loader::read_main_file() {
  const NodeEnv& node = out_.env();
  const std::string& given = node.config_file;
  std::vector<std::string> candidates;
  if (given.ends_with(".conf") || given.ends_with(".config")) {
    candidates = {given};
  } else {
    candidates = {given + ".conf", given + ".config", given};
  }
  for (const auto& path : candidates) {
    if (!files_.exists(path) || files_.is_directory(path)) continue;
    return path.ends_with(".config") ? read_terms(path) : read_conf(path);
  }
  if (node.config_file_from_env) {
    out_.warn(fmt::format("RABBITMQ_CONFIG_FILE names {}, which does not exist: going on without",
                          given));
  }
  return {};
}

std::vector<std::string> Loader::further_files() const {
  const std::string& where = out_.env().config_files;
  std::string directory = where;
  std::string pattern = "*.conf";
  if (!files_.is_directory(where)) {
    const std::size_t slash = where.rfind('/');
    if (slash == std::string::npos) return {};
    directory = where.substr(0, slash);
    pattern = where.substr(slash + 1);
  }
  std::vector<std::string> paths;
  for (const auto& name : files_.list(directory)) {
    const std::string path = directory + "/" + name;
    if (glob_match(pattern, name) && !name.starts_with('.') && !files_.is_directory(path)) {
      paths.push_back(path);
    }
  }
  return paths;
}

/// RABBITMQ_LOG: `debug`, `connection=debug`, `+color`, `+json`, separated by commas.
void Loader::apply_log_levels(const std::string& spec, const Origin& origin) {
  for (const auto& item : split_list(spec, ',')) {
    std::string key = "log.default.level";
    std::string value = item;
    if (item == "+color" || item == "-color") {
      key = "log.console.use_colors";
      value = item == "+color" ? "on" : "off";
    } else if (item == "+json" || item == "-json") {
      const std::string form = item == "+json" ? "json" : "plaintext";
      apply("log.file.formatter", form, origin);
      key = "log.console.formatter";
      value = form;
    } else if (item.starts_with('+') || item.starts_with('-')) {
      no_effect(fmt::format("{}: {}", origin.text(), item));
      continue;
    } else if (const std::size_t equals = item.find('='); equals != std::string::npos) {
      key = "log." + item.substr(0, equals) + ".level";
      value = item.substr(equals + 1);
    }
    apply(key, value, origin);
  }
}

/// What people gave to Erlang's command line, which is stronger than all files.
Result<void> Loader::apply_erlang_arguments(const VariableValue& given) {
  auto parsed = parse_erlang_arguments(given.value, given.origin.text());
  if (!parsed) return parsed.error();
  if (parsed->tls_between_nodes && !look_up(env_, out_.env(), "RABBITMQ_CLUSTER_TLS_CERTFILE"))
    return make_error(Errc::unsupported, given.origin.text() + ": -proto_dist asks for TLS between nodes. Set "
                      "RABBITMQ_CLUSTER_TLS_CACERTFILE, RABBITMQ_CLUSTER_TLS_CERTFILE and RABBITMQ_CLUSTER_TLS_KEYFILE");
  for (const auto& argument : parsed->ignored)
    no_effect(fmt::format("{}: {}. There is no Erlang runtime", given.origin.text(), argument));
  apply_terms(parsed->settings, &given.origin);
  return {};
}

Result<void> Loader::apply_image_variables() {
  auto settings = image_settings(env_, files_);
  if (!settings) return settings.error();
  for (const auto& setting : *settings) {
    if (setting.key == "vm_memory_high_watermark.relative") out_.unset("vm_memory_high_watermark.absolute");
    apply(setting.key, setting.value, setting.origin);
  }
  return {};
}

/// For people: where the files say which port is served.
std::string Loader::listeners_given() const {
  const auto all = out_.get_all("listeners.tcp.$name");
  return origin_of(all.empty() ? "listeners.tcp" : all.front().second.key);
}

void Loader::apply_variables() {
  const NodeEnv& node = out_.env();
  const bool in_files = out_.is_given("listeners.tcp") || !out_.get_all("listeners.tcp.$name").empty();
  if (node.listener_from_env && in_files) {  // as with RabbitMQ, where the variables are the file's defaults
    out_.warn(fmt::format("{}: ignored, since {} is set", node.listener_origin.text(), listeners_given()));
  } else if (node.listener_from_env) {
    const std::string address =
        node.node_ip_address.empty() ? "" : "[" + node.node_ip_address + "]:";
    const std::string value = address + std::to_string(node.node_port);
    apply("listeners.tcp.default", value, node.listener_origin);
  }
  if (node.dist_port_from_env) {
    const VariableValue* port = node.variable("DIST_PORT");
    apply("distribution.listener.port_range.min", std::to_string(node.dist_port), port->origin);
  }
  for (const char* name :
       {"DEFAULT_USER", "DEFAULT_PASS", "DEFAULT_VHOST", "LOG_BASE"}) {
    const VariableValue* given = node.variable(name);
    if (given == nullptr || given->origin.kind == OriginKind::default_value) continue;
    std::string key = std::string_view{name} == "LOG_BASE" ? "log.dir" : name;
    if (key != "log.dir") {
      for (char& c : key) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    }
    const std::string value =
        std::string_view{name} == "DEFAULT_PASS" ? node.default_pass : given->value;
    apply(key, value, given->origin);
  }
  if (node.logs_from_env) {
    if (node.logs == "-" || node.logs == "-stderr") {
      apply("log.console", "true", node.logs_origin);
      apply("log.console.stdio", node.logs == "-" ? "stdout" : "stderr", node.logs_origin);
      apply("log.file", "false", node.logs_origin);
    } else {
      apply("log.file", node.logs, node.logs_origin);
    }
  }
  apply_log_levels(node.log_levels, node.log_levels_origin);
}

std::string Loader::origin_of(std::string_view key) const {
  for (const auto& entry : out_.entries()) {
    if (entry.key == key) return fmt::format("{} ({})", key, entry.origin.text());
  }
  return std::string{key};
}

/// Refuses values that are right each by itself and wrong together.
void Loader::check() {
  const auto wrong = [this](std::string text) {
    faults_.push_back(make_error(Errc::invalid_argument, std::move(text)));
  };
  if (out_.get_int("initial_frame_max") > out_.get_int("frame_max")) {
    wrong(fmt::format("{} is above {}: the first frames may not be larger than all others",
                      origin_of("initial_frame_max"), origin_of("frame_max")));
  }
  if (out_.get_int("warren.lease") >= out_.get_int("warren.suspect_min")) {
    wrong(fmt::format("{} must be less than {}: two leaders could act at once",
                      origin_of("warren.lease"), origin_of("warren.suspect_min")));
  }
  if (out_.get_int("warren.suspect_min") > out_.get_int("warren.suspect_max")) {
    wrong(fmt::format("{} is above {}", origin_of("warren.suspect_min"),
                      origin_of("warren.suspect_max")));
  }
  if (out_.get_int("warren.peer_heartbeat") * 2 > out_.get_int("warren.suspect_min")) {
    wrong(fmt::format("{} must be at least twice {}: otherwise one late heartbeat would make a node count as "
                      "down",
                      origin_of("warren.suspect_min"), origin_of("warren.peer_heartbeat")));
  }
  if (out_.get_int("warren.fsync_transfer") > out_.get_int("warren.fsync_deadline")) {
    wrong(fmt::format("{} is above {}", origin_of("warren.fsync_transfer"),
                      origin_of("warren.fsync_deadline")));
  }
  const std::string rotation = out_.get_string("log.file.rotation.date");
  if (!rotation.empty() && !parse_rotation_date(rotation)) {
    wrong(fmt::format("{}: '{}' is not of the form $D0, $H, $W0, $W5D16, $M1 or $M1D16",
                      origin_of("log.file.rotation.date"), rotation));
  }
  std::string tls_key;
  for (const auto& [name, entry] : out_.get_all("listeners.ssl.$name")) {
    if (entry.text != "none") tls_key = entry.key;
  }
  if (!tls_key.empty()) {
    for (const char* needed : {"ssl_options.certfile", "ssl_options.keyfile"}) {
      if (!out_.has_value(needed)) {
        wrong(fmt::format("{} needs {}, which is not set", origin_of(tls_key), needed));
      }
    }
  }
  if (const std::string given = first_given(out_, "management.ssl."); !given.empty()) {
    const bool own = out_.has_value("management.ssl.certfile") || !out_.has_value("ssl_options.certfile");
    for (const char* needed : {"management.ssl.certfile", "management.ssl.keyfile"}) {
      if (!own) break;
      if (out_.has_value(needed)) continue;
      wrong(fmt::format("{} needs {}, which is not set", origin_of(given), needed));
    }
  }
  if (!tls_key.empty() && out_.get_bool("ssl_options.fail_if_no_peer_cert") &&
      out_.get_string("ssl_options.verify") == "verify_none") {
    wrong(fmt::format("{} = true needs ssl_options.verify = verify_peer",
                      origin_of("ssl_options.fail_if_no_peer_cert")));
  }
  const bool checks_lists = out_.get_string("ssl_options.crl_check") != "false";
  if (checks_lists && out_.get_string("ssl_options.verify") == "verify_none")
    out_.warn(origin_of("ssl_options.crl_check") +
              " does not apply to AMQP, MQTT, STOMP and stream clients without ssl_options.verify = verify_peer");
  if (const std::string source = first_given(out_, "ssl_options.crl_sources."); !source.empty() && !checks_lists)
    no_effect(origin_of(source) + ". Revocation lists are read only with ssl_options.crl_check");
  note(check_revocation_settings(out_));
}

void Loader::no_effect(std::string line) {
  if (std::find(without_effect_.begin(), without_effect_.end(), line) == without_effect_.end())
    without_effect_.push_back(std::move(line));
}

/// All in one place of the log, whatever they come from.
void Loader::tell_without_effect() {
  if (without_effect_.empty()) return;
  out_.warn(fmt::format("{} of the settings have no effect here:", without_effect_.size()));
  for (const auto& line : without_effect_) out_.warn("- " + line);
}

void Loader::check_variables() {
  for (const auto& spec : known_variables()) {
    const VariableValue* given = spec.used ? nullptr : out_.env().variable(spec.name);
    if (given != nullptr && given->origin.kind != OriginKind::default_value)
      no_effect(fmt::format("{}: {}", given->origin.text(), spec.doc));
  }
}

/// Without the backend that was asked for, each node would found a cluster of its own.
Result<void> Loader::check_discovery() const {
  constexpr const char* kKey = "cluster_formation.peer_discovery_backend";
  const std::string backend = out_.get_string(kKey);
  const std::string_view known = known_discovery(backend);
  if (known == "k8s") {
    const auto pods = pods_of_set(out_);
    // Without their number two nodes could each take the first few pods that are there for all of them.
    const bool can_ask = out_.has_value("cluster_formation.target_cluster_size_hint");
    return pods || can_ask ? Result<void>() : pods.error();
  }
  if (constexpr const char* kCommand = "cluster_formation.program.command"; known == "program" && out_.get_string(kCommand).empty())
    return make_error(Errc::invalid_argument, fmt::format("{}: the peer discovery 'program' needs {}", origin_of(kKey), kCommand));
  if (!known.empty()) return {};
  return make_error(Errc::unsupported,
                    fmt::format("{}: there is no peer discovery '{}' here. Known are classic_config, dns, k8s and program. "
                                "docs/operate/clustering.md#discovery-by-a-program has programs for AWS and Consul",
                                origin_of(kKey), backend));
}

/// The plugins that are to run, read before anything starts: a file that says something else than its
/// writer meant must not pass for an empty one.
void Loader::check_plugins() {
  const NodeEnv& node = out_.env();
  std::set<std::string> names;
  if (node.enabled_plugins) {
    names.insert(node.enabled_plugins->begin(), node.enabled_plugins->end());
  } else {
    auto read = read_enabled_plugins(node.enabled_plugins_file, files_);
    if (read) names = std::move(*read);
    else note(read.error());
  }
  for (const auto& plugin : plugins_without_effect(names)) no_effect("plugin " + plugin);
  if (!with_dependencies(names).contains("rabbitmq_shovel") && !out_.get_all("shovel.static.$name").empty())
    no_effect("static shovels run only while the plugin rabbitmq_shovel is enabled");
  for (const Error& fault : protection_faults(out_, unread_, names)) note(fault);
}

/// Who may let people in must be plain: a backend that is not here is left out, never stood in for.
void Loader::check_backends() {
  note(check_login_settings(out_));
  const auto known = known_auth_backends(out_);
  if (std::find(known.begin(), known.end(), "oauth2") != known.end()) note(check_oauth_settings(out_));
}

ExaminedConfig Loader::run(const std::vector<Override>& overrides) {
  for (const auto& line : out_.env().notes) out_.warn(line);
  check_variables();
  note(read_main_file());
  for (const auto& path : further_files()) note(read_conf(path));
  const std::string& advanced = out_.env().advanced_config_file;
  for (const auto& path : {advanced, advanced + ".config"}) {
    if (!files_.exists(path) || files_.is_directory(path)) continue;
    note(read_terms(path));
    break;
  }
  note(apply_image_variables());
  apply_variables();
  for (const VariableValue& given : out_.env().erlang_arguments) note(apply_erlang_arguments(given));
  for (const auto& [key, value] : overrides) apply(key, value, Origin{OriginKind::command, "line"});
  note(apply_legacy_listener());
  check();
  note(check_discovery());
  check_backends();
  check_plugins();
  note(set_implied_options(out_));
  tell_without_effect();
  std::set<std::string> seen;
  std::erase_if(faults_, [&seen](const Error& fault) { return !seen.insert(fault.text).second; });
  return {std::move(out_), std::move(faults_)};
}

}  // namespace

ExaminedConfig examine_config(const EnvView& env, const FileSystem& files, NodeEnv node_env,
                              const std::vector<Override>& overrides) {
  return Loader{env, files, std::move(node_env)}.run(overrides);
}

Result<Config> load_config(const EnvView& env, const FileSystem& files, NodeEnv node_env,
                           const std::vector<Override>& overrides) {
  ExaminedConfig examined = examine_config(env, files, std::move(node_env), overrides);
  if (!examined.faults.empty()) return examined.faults.front();
  return std::move(examined.config);
}

Result<Config> load_this_config(const std::vector<Override>& overrides,
                                std::string_view node_override) {
  const EnvView env = process_environment();
  auto node_env = resolve_node_env(env, os_files(), host_info(env), node_override);
  if (!node_env) return node_env.error();
  return load_config(env, os_files(), std::move(node_env.value()), overrides);
}

}  // namespace warren::config
