#include "node/broker/routing/mqtt_bindings.h"

#include <algorithm>

#include "base/text.h"
#include "node/message/mqtt_topic.h"

namespace warren::broker::routing {
namespace {

/// Turns the levels of a topic or a filter into words. A first word keeps wildcards away from the
/// topics that begin with "$". Dots and asterisks are escaped with U+0000, which no topic contains.
std::string words_of_topic(std::string_view topic) {
  std::string words(topic.starts_with('$') ? "$." : "t.");
  for (const char c : topic) {
    if (c == '.' || c == '*')
      words.append({'\0', c == '.' ? 'd' : 'a'});
    else
      words.push_back(c == '/' ? '.' : c == '+' ? '*' : c);
  }
  return words;
}

/// The binding for a shared subscription only records a membership, so no message reaches its
/// words. Its wildcards are escaped too, so that the words stand for exactly one group.
std::string words_of_group(std::string_view filter) {
  std::string words("s.");
  for (const char c : filter) {
    if (c == '.' || c == '*' || c == '#')
      words.append({'\0', c == '.' ? 'd' : c == '*' ? 'a' : 'h'});
    else
      words.push_back(c);
  }
  return words;
}

std::string words_of_binding(const BindingRef& binding) {
  const std::string filter = mqtt_filter_of(binding.key, binding.arguments);
  return mqtt::is_shared(filter) ? words_of_group(filter) : words_of_topic(filter);
}

/// Returns the words of a filter whose dots separate levels too, or nothing if it has no dots.
std::string words_of_dotted_binding(const BindingRef& binding) {
  if (binding.arguments.find(kMqttFilterArgument) == nullptr) return {};
  std::string filter = mqtt_filter_of(binding.key, binding.arguments);
  if (mqtt::is_shared(filter) || filter.find('.') == std::string::npos) return {};
  std::ranges::replace(filter, '.', '/');
  return words_of_topic(filter);
}

}  // namespace

std::string mqtt_filter_of(std::string_view key, const FieldTable& arguments) {
  const FieldValue* named = arguments.find(kMqttFilterArgument);
  const auto filter = named == nullptr ? std::nullopt : named->as_string();
  return filter ? std::string(*filter) : mqtt::to_filter(key);
}

std::string key_of_matched_filter(std::string_view key, const FieldTable& arguments) {
  const std::string written = mqtt_filter_of(key, arguments);
  std::string filter;
  // An AMQP client can write the escapes of words_of_topic(), which then match a dot or an
  // asterisk.
  for (std::size_t at = 0; at < written.size(); ++at) {
    const bool escape = written[at] == '\0' && (written[at + 1] == 'd' || written[at + 1] == 'a');
    filter.push_back(!escape ? written[at] : written[++at] == 'd' ? '.' : '*');
  }
  // The membership in "$share/<group>/<filter>" counts as a subscription to the filter.
  if (mqtt::is_shared(filter)) filter.erase(0, filter.find('/', filter.find('/') + 1) + 1);
  return mqtt::to_routing_key(filter);
}

std::string key_of_delivered_topic(std::string_view key) {
  std::string topic;
  mqtt::to_topic(key, topic);
  return mqtt::to_routing_key(topic);
}

std::string mqtt_members_topic(std::string_view shared_filter) {
  return '\0' + std::string(shared_filter);
}

bool is_key_of_mqtt_topic(std::string_view key, std::string_view topic) {
  return std::ranges::equal(key, cut_text(topic, kMaxNameBytes), {}, {},
                            [](char c) { return c == '/' ? '.' : c; });
}

std::string_view mqtt_topic_of(const MessageView& message, std::string_view key) {
  if (!message.has_native() || message.native().format != NativeFormat::mqtt) return {};
  const std::string_view topic = mqtt::topic_of_section(message.native().bytes);
  return is_key_of_mqtt_topic(key, topic) ? topic : std::string_view();
}

bool TopicExchangeMatcher::add(const BindingRef& b) {
  if (!b.dest_name.starts_with(kMqttQueuePrefix)) return keys_.add(b);
  if (const std::string words = words_of_dotted_binding(b); !words.empty())
    dotted_filters_.add({b.dest, b.dest_name, words, b.args, b.arguments});
  return filters_.add({b.dest, b.dest_name, words_of_binding(b), b.args, b.arguments});
}

bool TopicExchangeMatcher::remove(const BindingRef& b) {
  if (!b.dest_name.starts_with(kMqttQueuePrefix)) return keys_.remove(b);
  if (const std::string words = words_of_dotted_binding(b); !words.empty())
    dotted_filters_.remove({b.dest, b.dest_name, words, b.args, b.arguments});
  return filters_.remove({b.dest, b.dest_name, words_of_binding(b), b.args, b.arguments});
}

void TopicExchangeMatcher::route(const RouteInput& input, Matches& out) {
  keys_.route(input, out);
  if (filters_.node_count() == 1) return;
  if (input.topic.starts_with('\0'))
    return filters_.route({words_of_group(input.topic.substr(1)), {}, {}, {}}, out);
  if (!input.topic.empty() && input.topic != kMqttTopicOfKey)
    return filters_.route({words_of_topic(input.topic), {}, {}, {}}, out);
  std::string topic;
  input.each_key([&](std::string_view key) {
    mqtt::to_topic(key, topic);
    const std::string words = words_of_topic(topic);
    filters_.route({words, {}, {}, {}}, out);
    if (input.topic.empty()) dotted_filters_.route({words, {}, {}, {}}, out);
  });
}

void TopicExchangeMatcher::each(const UseBinding& use) const {
  keys_.each(use);
  filters_.each(use);
}

}  // namespace warren::broker::routing
