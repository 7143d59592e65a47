#include "node/control/timeline/event_filter.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <limits>
#include <string_view>

#include "base/plumbing/caseless.h"
#include "base/plumbing/json_reader.h"
#include "node/control/views/marked_fields.h"

namespace warren::server {

namespace json = boost::json;

namespace {

bool ends_with_any(std::string_view action, std::initializer_list<std::string_view> endings) {
  return std::ranges::any_of(endings, [action](auto ending) { return action.ends_with(ending); });
}

/// Whether the action concerns objects that every user of a virtual host may list.
bool concerns_all_users(std::string_view action) {
  return ends_with_any(action, {"_queue", "_exchange", "_policy", "_messages", "_dead_letters",
                                "_super_stream", "bind"});
}

bool event_names_node(const json::object& row, const std::string& node) {
  const json::object& details = row.at("details").as_object();
  return contains_caseless(text_in(row, "node"), node) ||
         std::ranges::any_of(std::array{"node", "from", "to"}, [&](const char* key) {
           return contains_caseless(text_in(details, key), node);
         });
}

bool event_names_queue(const json::object& row, const std::string& queue) {
  const json::object& details = row.at("details").as_object();
  if (text_in(row, "vhost").empty()) return false;
  for (const char* key : {"queue", "target", "destination"})
    if (contains_caseless(text_in(details, key), queue)) return true;
  return contains_caseless(text_in(row, "name"), queue) &&
         !ends_with_any(text_in(row, "action"),
                        {"_exchange", "_policy", "_parameter", "_delayed_messages", "_shovel"});
}

}  // namespace

EventFilter::EventFilter(const json::object& args)
    : since_ms_(integer_in(args, "since", std::numeric_limits<Millis>::min())),
      until_ms_(integer_in(args, "until", std::numeric_limits<Millis>::max())),
      node_(text_in(args, "about_node")),
      queue_(text_in(args, "queue")),
      kind_(text_in(args, "kind")),
      text_(text_in(args, "text")),
      objects_only_(flag_in(args, "objects_only")),
      with_nodes_(flag_in(args, "with_nodes")) {
  const json::value* names = args.if_contains("vhosts");
  if (names == nullptr || !names->is_array()) return;
  vhosts_.emplace();
  for (const json::value& name : names->get_array())
    if (name.is_string()) vhosts_->emplace(name.get_string());
}

bool EventFilter::accepts(const json::object& row, std::string_view line) {
  const Millis time = integer_in(row, "time");
  return is_visible(row) && time >= since_ms_ && time <= until_ms_ &&
         (kind_.empty() || text_in(row, "kind").starts_with(kind_)) &&
         (node_.empty() || event_names_node(row, node_)) &&
         (queue_.empty() || event_names_queue(row, queue_)) &&
         (text_.empty() || has_text(row, line));
}

bool EventFilter::is_visible(const json::object& row) {
  const bool is_audited = text_in(row, "kind") == "audit";
  const std::string action = text_in(row, "action"), vhost = text_in(row, "vhost");
  if (objects_only_ && vhosts_ && action == "delete_vhost") vhosts_->erase(text_in(row, "name"));
  if (objects_only_ && is_audited && !concerns_all_users(action)) return false;
  return !vhosts_ || vhosts_->contains(vhost) || (with_nodes_ && !is_audited && vhost.empty());
}

/// A restricted user must not learn a marked value by searching for it.
bool EventFilter::has_text(const json::object& row, std::string_view line) const {
  if (!objects_only_ && contains_caseless(line, text_)) return true;
  std::string kind_in_words = text_in(row, "kind");
  std::ranges::replace(kind_in_words, '_', ' ');
  if (contains_caseless(kind_in_words, text_)) return true;
  const auto has = [this](const json::key_value_pair& field) {
    if (objects_only_ && is_marked_in_events(field.key())) return false;
    const json::value& value = field.value();
    const std::string pair =
        std::string(field.key()) + "=" +
        (value.is_string() ? std::string(value.get_string()) : serialize(value));
    const std::size_t from = text_.find('=') == std::string::npos ? field.key().size() + 1 : 0;
    return contains_caseless(std::string_view(pair).substr(from), text_);
  };
  for (const json::key_value_pair& field : row) {
    const std::string_view key = field.key();
    if (key != "time" && key != "details" && key != "reporter" && has(field)) return true;
  }
  return std::ranges::any_of(row.at("details").as_object(), has);
}

}  // namespace warren::server
