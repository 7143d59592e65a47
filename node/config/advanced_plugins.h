#pragma once
// Translates the settings in advanced.config that consist of nested lists and maps, and those of
// applications other than `rabbit` and `kernel`, into lines of rabbitmq.conf. Pure.

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// A name as one part of a key: its dots are escaped.
std::string key_part(std::string_view name);

/// Adds lines to an AdvancedText. Owner: parse_advanced's stack.
class PluginTranslator {
 public:
  PluginTranslator(const std::string& file, AdvancedText& out) : file_(file), out_(out) {}

  /// Translates the settings of one application. Those of an unknown application are noted.
  /// Errors: invalid_argument, unsupported; both with file and line.
  Result<void> application(const std::string& name, const Term& settings);
  /// Translates one setting of the management or Prometheus plugin, other than a listener.
  void http_setting(const std::string& prefix, const std::string& key, const Term& value);
  /// Translates a nested setting of `rabbit`. Returns false if `key` is not one of them.
  bool nested_setting(const std::string& key, const Term& value);

 private:
  /// Writes `{a, [{b, 1}]}` as `key.a.b = 1`, and `[x, y]` as `key.1 = x` and `key.2 = y`.
  void flatten(const std::string& key, const Term& value);
  /// `prefix` is that of MQTT, STOMP or one of their WebSocket forms, such as `mqtt.`.
  Result<void> client_protocol(const std::string& prefix, const std::string& key,
                               const Term& value);
  Result<void> listeners(const std::string& key, const Term& list);
  Result<void> setting(const std::string& app, const std::string& key, const Term& value);
  void line(const std::string& key, const std::string& text, const Term& at);
  Error refusal(const Term& at, std::string_view what) const;

  const std::string& file_;
  AdvancedText& out_;
};

}  // namespace warren::config
