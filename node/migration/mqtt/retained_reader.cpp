#include "node/migration/mqtt/retained_reader.h"

#include <algorithm>
#include <utility>

namespace warren::migration {

std::string topic_on_old(std::string_view topic) {
  std::string slashed(topic);
  std::ranges::replace(slashed, '.', '/');
  return slashed;
}

RetainedReader::RetainedReader(Context& context, std::string vhost, MqttLink::OnMessage on_traffic)
    : context_(context), vhost_(std::move(vhost)), on_traffic_(std::move(on_traffic)) {}

bool RetainedReader::tick(bool listens) {
  const std::vector<std::string>& urls = context_.record.source.addresses.at("mqtt");
  std::erase_if(nodes_,
                [&](const auto& node) { return std::ranges::count(urls, node.first) == 0; });
  bool has_opened = false;
  const std::string* reachable = nullptr;
  for (const std::string& url : urls) {
    has_opened |= keep_open(nodes_[url], url);
    if (reachable == nullptr && nodes_[url].is_open) reachable = &url;
  }
  if (listens && reachable != nullptr) return keep_open(listener_, *reachable) || has_opened;
  listener_ = {};
  return has_opened;
}

bool RetainedReader::keep_open(Connection& connection, const std::string& url) {
  constexpr Millis kRetryMs = 2000;
  const Millis now = context_.env.steady_ms();
  if (now < connection.retry_at) return false;
  if (!connection.link) {
    connection.link = std::make_unique<MqttLink>(
        context_, url, vhost_, [this, &connection](const mqtt::Publish& message) {
          &connection == &listener_ ? on_traffic_(message) : on_answer(connection, message);
        });
    if (&connection == &listener_) connection.link->listen();
  }
  connection.link->tick();
  if (!connection.link->error().empty()) {
    connection = {nullptr, connection.link->error(), now + kRetryMs, false, false, {}};
    return false;
  }
  if (connection.is_open || !connection.link->is_ready()) return false;
  connection.error.clear();
  connection.is_open = true;
  return true;
}

bool RetainedReader::is_idle() const {
  const auto waits = [](const Connection& one) {
    return one.error.empty() && one.link && !one.link->is_ready();
  };
  return !waits(listener_) &&
         std::ranges::none_of(nodes_, [&](const auto& node) { return waits(node.second); });
}

std::vector<std::string> RetainedReader::errors() const {
  std::vector<std::string> errors;
  for (const auto& [url, node] : nodes_)
    if (!node.error.empty()) errors.push_back(node.error);
  if (!listener_.error.empty()) errors.push_back(listener_.error);
  return errors;
}

void RetainedReader::retain(const std::string& topic, const RetainedCopy& copy) {
  for (auto& [url, node] : nodes_)
    if (node.is_open) node.link->retain(copy.as_packet(topic));
}

void RetainedReader::ask(const std::vector<std::string>& topics) {
  asked_.clear();
  answer_bytes_ = 0;
  for (const std::string& topic : topics) asked_.insert(topic_on_old(topic));
  for (auto& [url, node] : nodes_) {
    node.answers.clear();
    node.was_asked = node.is_open;
    if (node.is_open) node.link->ask(topics);
  }
}

void RetainedReader::on_answer(Connection& node, const mqtt::Publish& message) {
  constexpr std::size_t kAnswerBytesMax = 1 << 20;
  const std::string topic = topic_on_old(message.topic);
  if (!message.retain || !asked_.contains(topic)) return;
  if (answer_bytes_ == 0) first_answered_ = topic;
  answer_bytes_ += message.payload.size() + message.properties.encoded.size();
  if (answer_bytes_ > kAnswerBytesMax && topic != first_answered_)
    asked_.erase(topic);
  else
    node.answers[topic] = {std::string(message.payload), std::string(message.properties.encoded),
                           message.qos};
}

std::map<std::string, RetainedCopy> RetainedReader::take(const std::string& topic) {
  const std::string key = topic_on_old(topic);
  std::map<std::string, RetainedCopy> copies;
  for (auto& [url, node] : nodes_)
    if (node.was_asked && asked_.contains(key)) copies[url] = std::move(node.answers[key]);
  return copies;
}

}  // namespace warren::migration
