#pragma once
// Reads and writes the retained messages of one virtual host on every old node, because each node
// has a store of its own. It also listens for the topics that clients publish to. Pure.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/migration/mqtt/mqtt_link.h"
#include "node/migration/mqtt/retained_merge.h"

namespace warren::migration {

/// The old broker takes a dot in a topic for a slash.
std::string topic_on_old(std::string_view topic);

class RetainedReader {
 public:
  RetainedReader(Context& context, std::string vhost, MqttLink::OnMessage on_traffic);

  /// Returns true if a connection has opened, so changes may have been missed before.
  bool tick(bool listens);
  /// Whether each node has answered or failed.
  bool is_idle() const;
  /// One for each connection that is down.
  std::vector<std::string> errors() const;

  void retain(const std::string& topic, const RetainedCopy& copy);
  void ask(const std::vector<std::string>& topics);
  /// The answers to the last ask(). Empty if no node has answered, or if the answers had no room.
  std::map<std::string, RetainedCopy> take(const std::string& topic);

 private:
  struct Connection {
    std::unique_ptr<MqttLink> link;
    std::string error;
    Millis retry_at{0};
    bool is_open{false}, was_asked{false};
    std::map<std::string, RetainedCopy> answers;
  };

  bool keep_open(Connection& connection, const std::string& url);
  void on_answer(Connection& node, const mqtt::Publish& message);

  Context& context_;
  const std::string vhost_;
  const MqttLink::OnMessage on_traffic_;
  std::map<std::string, Connection> nodes_;  ///< by URL
  Connection listener_;
  std::set<std::string> asked_;  ///< without the topics whose answers had no room
  std::string first_answered_;
  std::size_t answer_bytes_{0};
};

}  // namespace warren::migration
