#include "node/config/advanced.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "node/config/advanced_logins.h"
#include "node/config/advanced_plugins.h"
#include "node/config/decryption.h"
#include "node/config/formats/erlang_terms.h"
#include "node/config/formats/values.h"
#include "node/config/options/option_table.h"

namespace warren::config {

namespace {

/// What is changed while the node runs, and has a command of its own.
constexpr std::pair<const char*, const char*> kOwnCommands[] = {
    {"log.", "set_log_level"},
    {"vm_memory_high_watermark", "set_vm_memory_high_watermark"},
    {"disk_free_limit", "set_disk_free_limit"},
};

/// Settings of `rabbit` that are about the other product's inside.
constexpr const char* kInternal[] = {
    "channel_tick_interval",
    "delegate_count",
    "trace_vhosts",
    "server_properties",
    "hipe_compile",
    "backing_queue_module",
    "msg_store_index_module",
    "msg_store_credit_disc_bound",
    "msg_store_io_batch_size",
    "queue_index_max_journal_entries",
    "credit_flow_default_credit",
    "queue_explicit_gc_run_operation_threshold",
    "fhc_read_buffering",
    "fhc_write_buffering",
    "error_logger",
    "sasl_error_logger",
    "channel_operation_timeout",
    "mnesia_table_loading_timeout",
    "mnesia_table_loading_retry_timeout",
    "mnesia_table_loading_retry_limit",
    "quorum_commands_soft_limit",
    "quorum_tick_interval",
    "lager_log_root",
    "lager_default_file",
    "lager_upgrade_file",
    "plugins_dir",
    "enabled_plugins_file",
    "plugins_expand_dir",
    "background_gc_enabled",
    "halt_on_upgrade_failure",
    "peer_discovery_backend",
    "memory_monitor_interval_override",
    "disk_monitor_failure_retries",
    "autocluster",
    "feature_flags_file",
    "schema_dir",
    "extra_lager_sinks",
    "dead_letter_worker_consumer_prefetch",
    "stream_messages_soft_limit",
    "dead_letter_worker_publisher_confirm_timeout",
    "classic_queue_index_v2_segment_entry_count",
    "classic_queue_store_v2_max_cache_size",
    "classic_queue_store_v2_check_crc32",
    "writer_gc_threshold",
    "autoheal_state_transition_timeout",
    "credentials_obfuscation_fallback_secret",
    "disk_monitor_failure_retry_interval",
    "release_series_eol_date",
    "ssl_apps",
    "track_auth_attempt_source",
    "tracking_execution_timeout",
    "queue_index_segment_entry_count",
};

/// Options of Erlang's sockets and HTTP server that clients do not notice.
constexpr const char* kOfErlang[] = {
    "packet", "reuseaddr", "exit_on_close", "active", "mode", "delay_send", "high_watermark", "low_watermark",
    "packet_size", "priority", "send_timeout", "send_timeout_close", "show_econnreset", "cowboy_opts",
    "client_renegotiation", "secure_renegotiate", "reuse_sessions", "reuse_session", "honor_ecc_order",
    "log_alert", "log_level", "hibernate_after",
};

/// Settings of `rabbit` that have another name in rabbitmq.conf.
constexpr std::pair<const char*, const char*> kRenamed[] = {
    {"num_tcp_acceptors", "num_acceptors.tcp"},
    {"num_ssl_acceptors", "num_acceptors.ssl"},
    {"quorum_relaxed_checks_on_redeclaration", "quorum_queue.property_equivalence.relaxed_checks_on_redeclaration"},
    {"quorum_cluster_size", "quorum_queue.initial_cluster_size"},
    {"quorum_compute_checksums", "quorum_queue.compute_checksums"},
    {"classic_queue_default_version", "classic_queue.default_version"},
    {"msg_store_shutdown_timeout", "message_store_shutdown_timeout"},
    {"classic_queues_enabled", "queue_types.classic.enabled"},
    {"quorum_queues_enabled", "queue_types.quorum.enabled"},
    {"stream_queues_enabled", "queue_types.stream.enabled"},
    {"log_root", "log.dir"},
    {"product_name", "product.name"},
    {"product_version", "product.version"},
};

/// Settings of `kernel` that are about the connections between nodes.
constexpr std::pair<const char*, const char*> kOfKernel[] = {
    {"inet_dist_listen_min", "distribution.listener.port_range.min"},
    {"inet_dist_listen_max", "distribution.listener.port_range.max"},
    {"inet_dist_use_interface", "distribution.listener.interface"},
    {"net_ticktime", "net_ticktime"},
};

std::string value_unless_secret(const std::string& key, const Term& value) {
  const bool secret = key.find("pass") != std::string::npos || key.ends_with(".key") || key.ends_with("_keys");
  return secret ? std::string("(hidden)") : show_term(value);
}

/// Turns terms into option lines. Owner: parse_advanced's stack.
class Translator {
 public:
  explicit Translator(const std::string& file) : file_(file) {}

  AdvancedText run(const Term& all, std::vector<Error>& faults) {
    if (!all.is_list()) {
      faults.push_back(wrong(all, "a list of applications is expected"));
      return {};
    }
    const std::size_t earlier = faults.size();
    for (const auto& app : all.items) {
      if (!app.is_tuple(2) || !app.items[0].is_scalar() || !app.items[1].is_list()) {
        faults.push_back(wrong(app, "{application, [settings]} is expected"));
      } else if (auto done = application(app.items[0].text, app.items[1]); !done) {
        faults.push_back(done.error());
        each_setting_alone(app.items[0].text, app.items[1], faults);
      }
    }
    // After a fault, a `crl_check` in the right place may have become no line either.
    if (const Term* lost = unread_revocation_check(all); lost != nullptr && faults.size() == earlier)
      faults.push_back(misplaced("crl_check", *lost));
    return std::move(out_);
  }

 private:
  /// Reaches the settings behind the first faulty one, whose fault is added a second time.
  void each_setting_alone(const std::string& name, const Term& settings, std::vector<Error>& faults) {
    Term alone = settings;
    for (const Term& setting : settings.items) {
      alone.items = {setting};
      if (auto done = application(name, alone); !done) faults.push_back(done.error());
    }
  }

  /// Finds a `crl_check`, at any depth, that has become no line. The loader judges the others.
  const Term* unread_revocation_check(const Term& term) const {
    if (term.is_tuple(2) && term.items[0].text == "crl_check" && term.items[1].text != "false") {
      const bool is_read = std::ranges::any_of(out_.lines, [&](const auto& one) {
        return one.key.ends_with(".crl_check") && one.line == term.items[1].line && one.value == term.items[1].text;
      });
      return is_read ? nullptr : &term;
    }
    for (const Term& item : term.items)
      if (const Term* found = unread_revocation_check(item)) return found;
    return nullptr;
  }
  Error misplaced(const std::string& key, const Term& at) const {
    return make_error(Errc::unsupported, fmt::format("{}:{}: {} would have no effect in this place. Move it into "
                                                     "rabbit's ssl_options", file_, at.line, key));
  }
  Error wrong(const Term& at, std::string_view what) const {
    return make_error(Errc::invalid_argument, fmt::format("{}:{}: {}", file_, at.line, what));
  }
  void line(const std::string& key, const Term& value) { line(key, value.text, value.line); }
  void line(const std::string& key, const std::string& text, int number) {
    out_.lines.push_back({key, text, file_, number});
  }
  void note(const Term& at, std::string text) {
    out_.notes.push_back(fmt::format("{}:{}: {}", file_, at.line, text));
  }

  Result<void> application(const std::string& name, const Term& settings) {
    if (name == "kernel") return kernel(settings);
    if (name != "rabbit" && name != "rabbitmq_management" && name != "rabbitmq_prometheus")
      return plugins_.application(name, settings);
    for (const auto& setting : settings.items) {
      if (!setting.is_tuple(2) || !setting.items[0].is_scalar()) {
        return wrong(setting,
                     fmt::format("{{key, value}} is expected, not {}", show_term(setting)));
      }
      const std::string& key = setting.items[0].text;
      const Term& value = setting.items[1];
      Result<bool> done = name == "rabbit" ? rabbit(key, value) : plugin(name, key, value);
      if (!done) return done.error();
      if (!done.value())
        if (auto known = unknown(key, setting); !known) return known;
    }
    return {};
  }

  /// Where the nodes meet: firewalls of old installations are open for these ports alone.
  Result<void> kernel(const Term& settings) {
    for (const auto& setting : settings.items) {
      if (!setting.is_tuple(2)) return wrong(setting, "{key, value} is expected");
      const std::string& key = setting.items[0].text;
      const Term& value = setting.items[1];
      const auto* found = std::find_if(std::begin(kOfKernel), std::end(kOfKernel), [&](const auto& pair) { return key == pair.first; });
      if (key == "inet_dist_listen_options") {
        for (const auto& option : value.items) {
          if (!option.is_tuple(2) || (option.items[0].text != "ip" && option.items[0].text != "ifaddr"))
            note(option, fmt::format("{}: {} has no effect here", key, show_term(option)));
          else if (auto done = address("distribution.listener.interface", option.items[1]); !done)
            return done;
        }
      } else if (found == std::end(kOfKernel)) {
        note(setting, fmt::format("kernel's {} has no effect here", key));
      } else if (key != "inet_dist_use_interface") {
        line(found->second, value);
      } else if (auto done = address(found->second, value); !done) {
        return done;
      }
    }
    return {};
  }

  Result<void> address(const std::string& key, const Term& value) {
    const auto text = address_of_term(value);
    if (!text) return wrong(value, fmt::format("{}: {} is not an IP address", key, show_term(value)));
    line(key, *text, value.line);
    return {};
  }

  /// RabbitMQ starts with settings that it does not know. Here a slip of the pen stops the start, the rest is told.
  Result<void> unknown(const std::string& key, const Term& at) {
    const std::string& value = at.items[1].text;
    if ((key == "verify" && value == "verify_peer") || (key == "fail_if_no_peer_cert" && value == "true"))
      return misplaced(key, at);
    const std::string near = nearest_key(key);
    if (near.empty()) {
      note(at, fmt::format("{} is not known here and has no effect", key));
      return {};
    }
    return make_error(Errc::unsupported,
                      fmt::format("{}:{}: this server has no counterpart of rabbit's setting {} = {}; in "
                                  "rabbitmq.conf there is {}",
                                  file_, at.line, key, value_unless_secret(key, at.items[1]), near));
  }

  /// Numbers a list's items as key.1, key.2, ...
  Result<bool> numbered(const std::string& key, const std::string& pattern, const Term& list) {
    if (!list.is_list()) return wrong(list, key + " must be a list");
    out_.replaces.push_back(pattern);
    int number = 0;
    for (const auto& item : list.items) {
      if (!item.is_scalar())
        return wrong(item, fmt::format("{}: {} is not read", key, show_term(item)));
      line(key + "." + std::to_string(++number), item);
    }
    return true;
  }

  Result<bool> listeners(const std::string& kind, const Term& list) {
    if (!list.is_list()) return wrong(list, kind + " must be a list");
    out_.replaces.push_back(kind + ".$name");
    if (list.items.empty()) line(kind, "none", list.line);
    int number = 0;
    for (const auto& item : list.items) {
      const std::string key = fmt::format("{}.{}", kind, ++number);
      const auto place = item.is_tuple(2) || item.is_tuple(3) ? address_of_term(item.items[0]) : std::nullopt;
      if (place && item.items[1].is_scalar()) {
        line(key, "[" + (*place == "auto" ? "" : *place) + "]:" + item.items[1].text, item.line);
      } else if (item.is_scalar()) {
        line(key, item);
      } else {
        return wrong(item, "a listener is a port or {\"address\", port}");
      }
    }
    return true;
  }

  /// {key, value} pairs under a common beginning; atoms and keys without an option are noted.
  Result<bool> properties(const std::string& prefix, const Term& list) {
    if (!list.is_list()) return wrong(list, prefix + " must be a list");
    for (const auto& item : list.items) {
      if (item.is_scalar() || !item.is_tuple(2) || !item.items[0].is_scalar()) {
        note(item, fmt::format("{}: {} has no effect here", prefix, show_term(item)));
        continue;
      }
      const std::string key = prefix + "." + item.items[0].text;
      const Term& value = item.items[1];
      if (value.is_list() && find_option(key + ".1") != nullptr) {
        if (auto done = numbered(key, key + ".$num", value); !done) return done;
      } else if (key.ends_with(".linger") && value.is_tuple(2)) {
        line(key + ".on", value.items[0]);
        line(key + ".timeout", value.items[1]);
      } else if (key == "ssl_options.crl_cache") {
        if (auto done = revocation_sources(value); !done) return done;
      } else if (key.ends_with(".eccs")) {
        return wrong(item, key + " is not supported. Set Groups in OpenSSL's configuration (OPENSSL_CONF) instead");
      } else if (key.ends_with(".ip") && find_option(key) != nullptr) {
        if (auto done = address(key, value); !done) return done.error();
      } else if (text_of_term(value) && find_option(key) != nullptr) {
        line(key, *text_of_term(value), value.line);
      } else if (std::find(std::begin(kOfErlang), std::end(kOfErlang), item.items[0].text) != std::end(kOfErlang)) {
        note(item, fmt::format("{} = {} has no effect here", key, show_term(value)));
      } else {
        return make_error(Errc::unsupported, fmt::format("{}:{}: this server does not read {} = {}", file_, item.line,
                                                         key, value_unless_secret(key, value)));
      }
    }
    return true;
  }

  Result<bool> revocation_sources(const Term& cache) {
    const bool is_known = cache.is_tuple(2) && cache.items[1].is_tuple(2) && cache.items[1].items[1].is_list() &&
                          (cache.items[0].text == "ssl_crl_hash_dir" || cache.items[0].text == "ssl_crl_cache");
    const std::string form = "ssl_options.crl_cache must be {ssl_crl_hash_dir, {internal, [{dir, Folder}]}}";
    if (!is_known) return wrong(cache, form);
    out_.replaces.insert(out_.replaces.end(), {"ssl_options.crl_sources.$num", "ssl_options.crl_sources.$num.path"});
    int number = 0;
    for (const Term& source : cache.items[1].items[1].items) {
      const auto text = source.is_tuple(2) ? text_of_term(source.items[1]) : std::nullopt;
      if (!text) return wrong(source, form);
      const std::string key = fmt::format("ssl_options.crl_sources.{}", ++number);
      line(key, source.items[0]);
      if (source.items[0].text == "dir") line(key + ".path", *text, source.line);
    }
    return true;
  }

  /// A limit that is a number or {kind, number}.
  Result<bool> limit(const std::string& key, const std::string& bare, const Term& value) {
    if (value.is_scalar()) {
      line(key + "." + bare, value);
      return true;
    }
    if (!value.is_tuple(2) || !value.items[0].is_scalar() || !value.items[1].is_scalar()) {
      return wrong(value, fmt::format("{}: {} is not read", key, show_term(value)));
    }
    const std::string& kind = value.items[0].text;
    line(key + (kind == "absolute" ? ".absolute" : ".relative"), value.items[1]);
    return true;
  }

  Result<bool> names(const std::string& key, const Term& list) {
    if (!list.is_list()) return wrong(list, key + " must be a list");
    out_.replaces.push_back(key + ".$name");
    if (list.items.empty() && key == "loopback_users") line(key, "none", list.line);
    if (list.items.empty() && key == "default_user_tags") line(key + ".administrator", "false", list.line);
    for (const auto& item : list.items) line(key + "." + key_part(item.text), "true", item.line);
    return true;
  }

  Result<bool> rabbit(const std::string& key, const Term& value) {
    if (key == "tcp_listeners") return listeners("listeners.tcp", value);
    if (key == "ssl_listeners") return listeners("listeners.ssl", value);
    if (key == "ssl_options" || key == "tcp_listen_options" || key == "credential_validator") {
      return properties(key, value);
    }
    if (key == "vm_memory_high_watermark") return limit(key, "relative", value);
    if (key == "disk_free_limit") return limit(key, "absolute", value);
    if (key == "loopback_users" || key == "default_user_tags") return names(key, value);
    if (key == "auth_mechanisms") return numbered(key, key + ".$num", value);
    if (key == "auth_backends") return backends(value);
    if (key == "default_permissions") return permissions(value);
    if (key == "cluster_nodes") return cluster_nodes(value);
    if (key == "cluster_formation") return cluster_formation(value);
    if (key == "cluster_partition_handling" && value.is_tuple(3)) {
      line(key, value.items[0]);
      return true;
    }
    if (plugins_.nested_setting(key, value)) return true;
    if (key == "log_levels") return log_levels(value);
    if (key == "log") return log(value);
    if (key == "default_consumer_prefetch") {
      if (!value.is_tuple(2)) return wrong(value, key + " must be {true or false, number}");
      line("warren.default_consumer_prefetch", value.items[1]);
      return true;
    }
    for (const auto& [old_name, name] : kRenamed) {
      if (key == old_name && value.is_scalar()) {
        line(name, value);
        return true;
      }
    }
    if (std::find(std::begin(kInternal), std::end(kInternal), key) != std::end(kInternal)) {
      note(value, fmt::format("{} has no effect here", key));
      return true;
    }
    const OptionSpec* spec = find_option(key);
    const auto text = text_of_term(value);
    if (spec == nullptr || !text || (value.is_list() && spec->type != OptionType::text)) return false;
    line(key, *text, value.line);
    return true;
  }

  Result<bool> backends(const Term& value) {
    if (auto done = translate_login_chain("auth_backends", value, file_, out_); !done) return done.error();
    return true;
  }

  Result<bool> permissions(const Term& value) {
    if (!value.is_list() || value.items.size() != 3) {
      return wrong(value, "default_permissions must be [configure, write, read]");
    }
    line("default_permissions.configure", value.items[0]);
    line("default_permissions.write", value.items[1]);
    line("default_permissions.read", value.items[2]);
    return true;
  }

  Result<bool> cluster_nodes(const Term& value) {
    const bool with_kind = value.is_tuple(2) && value.items[1].is_scalar();
    if (with_kind) line("cluster_formation.node_type", value.items[1]);
    const std::string key = "cluster_formation.classic_config.nodes";
    return numbered(key, key + ".$num", with_kind ? value.items[0] : value);
  }

  /// {peer_discovery_k8s, [{k8s_host, "..."}]} is cluster_formation.k8s.host.
  Result<bool> cluster_formation(const Term& value) {
    Term plain = value;
    plain.items.clear();
    for (const auto& item : value.items) {
      constexpr std::string_view kBackend = "peer_discovery_";
      const bool nested = item.is_tuple(2) && item.items[0].text.starts_with(kBackend) && item.items[1].is_list();
      if (!nested) {
        plain.items.push_back(item);
        continue;
      }
      const std::string backend = item.items[0].text.substr(kBackend.size());
      for (const auto& setting : item.items[1].items) {
        if (!setting.is_tuple(2)) return wrong(setting, "{key, value} is expected");
        std::string name = setting.items[0].text;
        if (name.starts_with(backend + "_")) name.erase(0, backend.size() + 1);
        line(fmt::format("cluster_formation.{}.{}", backend, name), setting.items[1]);
      }
    }
    return properties("cluster_formation", plain);
  }

  Result<bool> log_levels(const Term& value) {
    if (!value.is_list()) return wrong(value, "log_levels must be a list");
    for (const auto& item : value.items) {
      if (!item.is_tuple(2)) return wrong(item, "{area, level} is expected");
      const std::string key = "log." + item.items[0].text + ".level";
      if (find_option(key) == nullptr) {
        note(item, fmt::format("there is no log area {}", item.items[0].text));
        continue;
      }
      line(key, item.items[1]);
    }
    return true;
  }

  Result<bool> log(const Term& value) {
    if (!value.is_list()) return wrong(value, "log must be a list");
    for (const auto& output : value.items) {
      if (!output.is_tuple(2) || !output.items[1].is_list()) {
        return wrong(output, "{output, [settings]} is expected");
      }
      const std::string name = output.items[0].text;
      if (name == "categories") {
        for (const auto& area : output.items[1].items)
          for (const auto& item : area.is_tuple(2) ? area.items[1].items : area.items)
            if (item.is_tuple(2) && item.items[0].text == "level")
              line(fmt::format("log.{}.level", area.items[0].text), item.items[1]);
        continue;
      }
      for (const auto& item : output.items[1].items) {
        if (!item.is_tuple(2) || !item.items[1].is_scalar()) {
          note(item, fmt::format("log.{}: {} has no effect here", name, show_term(item)));
          continue;
        }
        const std::string& what = item.items[0].text;
        const bool whole = what == "enabled" || what == "file";
        const std::string key = "log." + name + (whole ? "" : "." + what);
        if (find_option(key) == nullptr) {
          note(item, fmt::format("log.{}: {} has no effect here", name, show_term(item)));
        } else {
          line(key, item.items[1]);
        }
      }
    }
    return true;
  }

  /// {port, 15672}, {ip, "..."}; with {ssl, true} the port is one for TLS, and ssl_opts say how.
  Result<bool> listener(const std::string& prefix, const Term& value) {
    Term plain = value;
    Term tls_options = value;
    bool tls = false;
    tls_options.items.clear();
    std::erase_if(plain.items, [&](const Term& item) {
      if (item.text == "ssl") tls = true;  // short for {ssl, true}
      if (!item.is_tuple(2)) return item.text == "ssl";
      if (item.items[0].text == "ssl") tls = item.items[1].text == "true";
      if (item.items[0].text == "ssl_opts") tls_options = item.items[1];
      return item.items[0].text.starts_with("ssl");
    });
    if (!tls) return properties(prefix + ".tcp", plain);
    line(prefix + ".ssl.port", prefix == "management" ? "15672" : "15692", value.line);  // unless it names one
    if (auto done = properties(prefix + ".ssl", plain); !done) return done;
    return properties(prefix + ".ssl", tls_options);
  }

  Result<bool> plugin(const std::string& app, const std::string& key, const Term& value) {
    const std::string prefix = app == "rabbitmq_management" ? "management" : "prometheus";
    if ((key == "listener" || key == "tcp_config") && value.is_list()) return listener(prefix, value);
    if (key == "ssl_config" && value.is_list()) return properties(prefix + ".ssl", value);
    plugins_.http_setting(prefix, key, value);
    return true;
  }

  const std::string& file_;
  AdvancedText out_;
  PluginTranslator plugins_{file_, out_};
};

}  // namespace

Result<AdvancedText> parse_advanced(std::string_view text, const std::string& file, const ReadFile& read,
                                    std::vector<Error>* faults) {
  auto term = parse_term(text, file);
  if (!term) return term.error();
  if (auto plain = decrypt_settings(*term, file, read); !plain) return plain.error();
  std::vector<Error> own;
  AdvancedText translated = Translator{file}.run(term.value(), faults == nullptr ? own : *faults);
  if (!own.empty()) return own.front();
  return translated;
}

Result<Config> with_env(Config config, const std::string& key, const std::string& value) {
  const auto refuse = [](const std::string& why) { return make_error(Errc::unsupported, why); };
  const std::string origin = "application:set_env";
  auto parsed = parse_advanced(fmt::format("[{{rabbit, [{{{}, {}}}]}}].", key, value), origin);
  if (!parsed) return parsed.error();
  if (parsed->lines.empty()) return refuse(key + " has no effect here");
  for (const auto& pattern : parsed->replaces) {
    config.clear_all(pattern);
    config.unset(pattern.substr(0, pattern.find(".$")));
  }
  for (const auto& line : parsed->lines) {
    for (const auto& [prefix, command] : kOwnCommands)
      if (line.key.starts_with(prefix)) return refuse(fmt::format("{} is changed with rabbitmqctl {}", key, command));
    const OptionSpec* spec = find_option(line.key);
    if (spec != nullptr && spec->state == OptionState::accepted) return refuse(key + " has no effect here");
    if (spec != nullptr && spec->needs_restart)
      return refuse(key + " is read at the start only: set it in rabbitmq.conf and restart the node");
    if (auto done = config.set(line.key, line.value, {OriginKind::command, origin}); !done) return done.error();
  }
  return config;
}

}  // namespace warren::config
