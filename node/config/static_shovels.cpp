#include "node/config/static_shovels.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <cmath>
#include <string_view>
#include <utility>

#include "base/json_text.h"
#include "node/config/advanced_plugins.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

namespace json = boost::json;

using TermProperties = std::vector<std::pair<std::string, Term>>;

/// AMQP tables are lists of {Name, Type, Value}, and AMQP arrays are lists of {Type, Value}.
json::value json_of_term(const Term& term, bool is_array = false) {
  if (term.kind == Term::Kind::atom && (term.text == "true" || term.text == "false"))
    return json::value(term.text == "true");
  if (const auto number = parse_integer(term.text); number && term.kind == Term::Kind::integer)
    return json::value(*number);
  if (const auto number = parse_decimal(term.text); number && term.kind == Term::Kind::decimal)
    return json::value(*number);
  if (term.is_scalar()) return json::string(term.text);
  json::array list;
  json::object table;
  for (const Term& item : term.items) {
    if (item.is_tuple(2) && is_array)
      list.push_back(json_of_term(item.items[1], item.items[0].text == "array"));
    else if (item.is_tuple(3))
      table[item.items[0].text] = json_of_term(item.items[2], item.items[1].text == "array");
    else if (item.is_tuple(2))
      table[item.items[0].text] = json_of_term(item.items[1]);
    else
      list.push_back(json_of_term(item));
  }
  if (is_array || !list.empty()) return list;
  return table;
}

std::string with_dashes(std::string text) {
  std::replace(text.begin(), text.end(), '_', '-');
  return text;
}

/// Builds the value of one shovel. Owner: static_shovel_lines's stack.
class StaticShovelReader {
 public:
  StaticShovelReader(const std::string& file, std::string name)
      : file_(file), name_(std::move(name)) {}

  /// Later settings replace earlier ones.
  Result<void> read(const Term& settings) {
    const auto all = properties(settings);
    if (!all) return all.error();
    for (const auto& [key, value] : *all)
      if (auto done = setting(key, value); !done) return done;
    return {};
  }

  std::string text() {
    // A message for a missing queue would be confirmed and lost. With dest-queue the shovel waits.
    const json::value* exchange = out_.if_contains("dest-exchange");
    if (exchange != nullptr && *exchange == "" && out_.contains("dest-exchange-key")) {
      const json::value queue = out_["dest-exchange-key"];
      out_.erase("dest-exchange");
      out_.erase("dest-exchange-key");
      out_["dest-queue"] = queue;
    }
    out_["src-predeclared"] = true;
    out_["dest-predeclared"] = true;
    return json_text(out_);
  }

 private:
  Error wrong(const Term& at, std::string_view what) const {
    return make_error(Errc::invalid_argument,
                      fmt::format("{}:{}: shovel '{}': {}", file_, at.line, name_, what));
  }

  Result<TermProperties> properties(const Term& list) const {
    if (!list.is_list() && !list.is_map()) return wrong(list, "a list of {key, value} is expected");
    TermProperties out;
    for (const Term& item : list.items) {
      if (item.kind == Term::Kind::atom) {
        Term yes = item;
        yes.text = "true";
        out.emplace_back(item.text, std::move(yes));
      } else if (item.is_tuple(2) && item.items[0].kind == Term::Kind::atom) {
        out.emplace_back(item.items[0].text, item.items[1]);
      } else {
        return wrong(item, "{key, value} is expected");
      }
    }
    return out;
  }

  Result<void> setting(const std::string& key, const Term& value) {
    if (key == "source" || key == "sources") return end("src", value);
    if (key == "destination" || key == "destinations") return end("dest", value);
    if (key == "ack_mode") {
      out_["ack-mode"] = with_dashes(value.text);
    } else if (key == "reconnect_delay") {
      const auto seconds = parse_decimal(value.text);
      if (!seconds || *seconds < 0) return wrong(value, "reconnect_delay is a number of seconds");
      out_["reconnect-delay"] = static_cast<std::int64_t>(std::ceil(std::min(*seconds, 86'400.0)));
    } else {  // RabbitMQ 3.6 has the settings of both ends here
      return end_setting(key == "queue" || key == "prefetch_count" ? "src" : "dest", key, value);
    }
    return {};
  }

  Result<void> end(const std::string& side, const Term& settings) {
    const auto all = properties(settings);
    if (!all) return all.error();
    for (const auto& [key, value] : *all)
      if (auto done = end_setting(side, key, value); !done) return done;
    return {};
  }

  /// Other keys have the names of a dynamic shovel's, and are checked with those.
  Result<void> end_setting(const std::string& side, const std::string& key, const Term& value) {
    if (key == "declarations") return declarations(side, value);
    if (key == "publish_fields") return publish_fields(value);
    if (key == "delete_after" && value.text != "never")
      return wrong(value, "a static shovel cannot delete itself; remove delete_after");
    if (key == "uris" || key == "brokers" || key == "broker")
      out_[side + "-uri"] = json_of_term(value, true);
    else if (key == "source_address" || key == "target_address")
      out_[side + "-address"] = json_of_term(value);
    else
      out_[side + "-" + with_dashes(key)] = json_of_term(value);
    return {};
  }

  Result<void> publish_fields(const Term& fields) {
    const auto all = properties(fields);
    if (!all) return all.error();
    for (const auto& [key, value] : *all) {
      if (key == "exchange" || key == "routing_key")
        out_[key == "exchange" ? "dest-exchange" : "dest-exchange-key"] = value.text;
      else if (value.text != "false")
        return wrong(value,
                     fmt::format("publish_fields has exchange and routing_key, not {}", key));
    }
    return {};
  }

  Result<void> declarations(const std::string& side, const Term& list) {
    const auto methods = properties(list);
    if (!methods) return methods.error();
    json::array all;
    for (const auto& [method, fields] : *methods) {
      json::object one;
      one["method"] = method;
      if (fields.kind != Term::Kind::atom) {
        const auto given = properties(fields);
        if (!given) return given.error();
        for (const auto& [key, value] : *given) one[key] = json_of_term(value);
      }
      all.push_back(std::move(one));
    }
    out_[side + "-declarations"] = std::move(all);
    return {};
  }

  const std::string& file_;
  const std::string name_;
  json::object out_;
};

const Term* find_setting(const Term& settings, std::string_view key) {
  for (const Term& item : settings.items)
    if (item.is_tuple(2) && item.items[0].text == key) return &item.items[1];
  return nullptr;
}

}  // namespace

Result<std::vector<ConfLine>> static_shovel_lines(const Term& settings, const std::string& file) {
  std::vector<ConfLine> lines;
  const Term* shovels = find_setting(settings, "shovels");
  if (shovels == nullptr) return lines;
  const auto wrong = [&](const Term& at, std::string_view what) {
    return make_error(Errc::invalid_argument, fmt::format("{}:{}: {}", file, at.line, what));
  };
  if (!shovels->is_list()) return wrong(*shovels, "shovels must be a list");
  for (const Term& shovel : shovels->items) {
    if (!shovel.is_tuple(2) || !shovel.items[0].is_scalar() || shovel.items[0].text.empty())
      return wrong(shovel, "a shovel is {name, [settings]}");
    const std::string& name = shovel.items[0].text;
    if (find_setting(*shovels, name) != &shovel.items[1])
      return wrong(shovel, fmt::format("there are two shovels named '{}'", name));
    StaticShovelReader reader(file, name);
    for (const Term* part : {find_setting(settings, "defaults"), &shovel.items[1]})
      if (part != nullptr)
        if (auto done = reader.read(*part); !done) return done.error();
    lines.push_back({"shovel.static." + key_part(name), reader.text(), file, shovel.line});
  }
  return lines;
}

}  // namespace warren::config
