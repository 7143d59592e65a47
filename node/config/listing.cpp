#include "node/config/listing.h"

#include <fmt/core.h>

#include <iterator>

#include "base/assert.h"

namespace warren::config {

namespace {

std::string range_text(const OptionSpec& spec) {
  std::string out = option_type_name(spec.type);
  if (spec.type == OptionType::choice) {
    out.clear();
    for (const char c : std::string_view{spec.choices}) {
      if (c == '|') {
        out += "`, `";
      } else {
        out.push_back(c);
      }
    }
    return "`" + out + "`";
  }
  if (spec.unit[0] != '\0') out += fmt::format(" in {}", spec.unit);
  const bool number = spec.type == OptionType::integer || spec.type == OptionType::size ||
                      spec.type == OptionType::duration || spec.type == OptionType::decimal;
  const bool bounded = spec.max < (std::int64_t{1} << 61);
  if (number && bounded) out += fmt::format(", {} to {}", spec.min, spec.max);
  if (number && !bounded && spec.min > 0) out += fmt::format(", at least {}", spec.min);
  if (spec.infinity) out += ", or `infinity`";
  return out;
}

std::string escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '|' || c == '<') out.push_back('\\');
    out.push_back(c);
  }
  return out;
}

/// Accepted for files that have it, and of no use to anybody: RabbitMQ's keys of this kind are listed
/// for those who bring their files.
bool is_our_idle(const OptionSpec& spec) {
  return spec.state == OptionState::accepted && std::string_view(spec.key).starts_with("warren.");
}

void append_option(std::string& out, const OptionSpec& spec) {
  const auto to = std::back_inserter(out);
  fmt::format_to(to, "| `{}`{} | ", spec.key, spec.needs_restart ? "" : " ↻");
  const std::string value =
      spec.default_text[0] == '\0' ? "" : fmt::format("`{}`", spec.default_text);
  fmt::format_to(to, "{} | {} | {}", value, range_text(spec), escaped(spec.doc));
  if (spec.alias[0] != '\0') fmt::format_to(to, " Also `{}`.", spec.alias);
  if (spec.env[0] != '\0') fmt::format_to(to, " Variable: `RABBITMQ_{}`.", spec.env);
  if (spec.scope == OptionScope::cluster) out += " Give all nodes the same.";
  if (spec.example[0] != '\0') fmt::format_to(to, " Example: `{}`", spec.example);
  out += " |\n";
}

constexpr const char* kCommonKeys[] = {
    "listeners.tcp.default",
    "listeners.ssl.default",
    "ssl_options.certfile",
    "ssl_options.keyfile",
    "ssl_options.cacertfile",
    "management.tcp.port",
    "default_user",
    "default_pass",
    "load_definitions",
    "warren.compat_level",
    "vm_memory_high_watermark.relative",
    "disk_free_limit.absolute",
    "max_message_size",
    "heartbeat",
    "consumer_timeout",
    "cluster_formation.peer_discovery_backend",
    "cluster_partition_handling",
    "node_tags.zone",
    "warren.min_confirm_discs",
    "log.file.level",
};

void append_common_options(std::string& out) {
  out +=
      "## Common settings\n\nMost installations need only these keys. `$name` and `$num` stand for "
      "a name and a number of your own.\n↻ marks a key that can be changed while the node runs.\n\n"
      "| key | default | value | meaning |\n|---|---|---|---|\n";
  for (const char* key : kCommonKeys) {
    const OptionSpec* spec = find_option(key);
    WARREN_ASSERT(spec != nullptr && spec->state == OptionState::active);
    append_option(out, *spec);
  }
}

/// Lists the variables and keys without effect, one in each row.
void append_without_effect(std::string& out) {
  out +=
      "\n## Settings without effect\n\nThese variables and keys of RabbitMQ are accepted, so that "
      "existing files keep working. They change nothing.\n"
      "The variables, in capital letters, begin with `RABBITMQ_`.\n\n"
      "| variable or key | note |\n|---|---|\n";
  const auto to = std::back_inserter(out);
  for (const auto& spec : known_variables())
    if (!spec.used) fmt::format_to(to, "| `{}` | {} |\n", spec.name, escaped(spec.doc));
  for (const auto& group : option_groups())
    for (const auto& spec : *group.options)
      if (spec.state == OptionState::accepted && !is_our_idle(spec))
        fmt::format_to(to, "| `{}` | {} |\n", spec.key, escaped(spec.doc));
}

constexpr const char* kIntroduction = R"(# Configuration

To change a setting, put a line `key = value` into `/etc/rabbitmq/rabbitmq.conf` and restart the node. `rabbitmqctl environment` shows every
effective value and where it came from.

Without any setting, a node listens on port 5672 of all interfaces, is called `rabbit@<short host name>` and keeps its data in
`/var/lib/rabbitmq` (or in `~/.local/share/warren` where it may not write there). This page is generated from the program's own tables.
The [settings without effect](#settings-without-effect) are listed at the end.

)";

constexpr const char* kSourcesOfValues = R"(
## Where values come from

1. **Variables** named `RABBITMQ_…`. An empty one counts as unset.
2. **`rabbitmq-env.conf`** (`/etc/rabbitmq/rabbitmq-env.conf`, or what `RABBITMQ_CONF_ENV_FILE` names): the same names without
   the prefix, as shell assignments. It is read, not run.
3. **`rabbitmq.conf`** (`/etc/rabbitmq/rabbitmq.conf`, or what `RABBITMQ_CONFIG_FILE` names, with or without its extension): lines
   `key = value`; `#` begins a comment; a value with a `#` goes in single quotes; `$(NAME)` is replaced by that variable.
4. **`conf.d/*.conf`** (or what `RABBITMQ_CONFIG_FILES` names: a folder or a pattern), in the order of the names. A later value wins.
5. **`advanced.config`**: Erlang terms, such as `[{rabbit, [{key, value}]}].` A value from `rabbitmqctl encode` needs `config_entry_decoder`.
   An old `rabbitmq.config` is read when there is no `rabbitmq.conf`. As in RabbitMQ, an unknown setting here is only logged.
6. **Variables that name a setting**, such as `RABBITMQ_DEFAULT_USER`, override the files. The exception is `listeners.tcp.*`
   in a file, which overrides `RABBITMQ_NODE_PORT`.

An unknown key, an invalid value, or two values that contradict each other stop the start; the message names the file, the line and
the nearest key. A whole number, size or time outside its range is replaced with the nearest value, and the node logs a warning. It stops the start instead if it is negative, or belongs to
a port, an ordinal, a check of certificates or passwords, `net_ticktime`, `total_memory_available_override_value` or a `warren.*` key.
Keys of plugins that are not part of this server (`tracing.*`, `trust_store.*`, …) are accepted with a warning.
A setting that asks for encryption, an address, a login check or a denial either works or stops the start; see
[protective settings](protective-settings.md). [Erlang terms and arguments](erlang-settings.md) describes `advanced.config` and the variables
that hold arguments for Erlang.

Sizes may have a unit: `k`, `M`, `G`, `T`, `P` as well as `Ki`, `Mi`, … and `kiB`, `MiB`, … count in 1024s, `kB`, `MB`, … in 1000s. Times may have `ms`, `s`, `m`, `h` or `d`;
a bare number counts in the unit of the table. True is `true`, `on` or `yes`.

)";

}  // namespace

std::vector<ListedSetting> list_settings(const Config& config) {
  std::vector<ListedSetting> out;
  for (const auto& entry : config.entries()) {
    out.push_back({entry.key, entry.shown(), entry.origin.text()});
  }
  for (const auto& variable : config.env().variables) {
    out.push_back({variable.name, variable.value, variable.origin.text()});
  }
  return out;
}

std::string configuration_page() {
  std::string out = kIntroduction;
  append_common_options(out);
  out += kSourcesOfValues;
  const auto to = std::back_inserter(out);
  out += "## Variables\n\nAll begin with `RABBITMQ_`.\n\n";
  out += "| variable | default | meaning |\n|---|---|---|\n";
  for (const auto& spec : known_variables()) {
    if (!spec.used) continue;
    fmt::format_to(to, "| `{}` | {} | {} |\n", spec.name, escaped(spec.default_text),
                   escaped(spec.doc));
  }
  out += "\n## Keys of `rabbitmq.conf`\n";
  for (const auto& group : option_groups()) {
    fmt::format_to(to, "\n### {}\n\n| key | default | value | meaning |\n|---|---|---|---|\n",
                   group.title);
    for (const auto& spec : *group.options)
      if (spec.state == OptionState::active) append_option(out, spec);
  }
  append_without_effect(out);
  return out;
}

}  // namespace warren::config
