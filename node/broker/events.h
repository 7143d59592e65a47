#pragma once
// Internal events as messages: what happens in the broker is published to the topic exchange
// amq.rabbitmq.event of the default virtual host, while that exchange exists, and told to whoever listens.

#include "base/field_table.h"
#include "cluster/metadata/catalogue.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker {

class Broker;
class Client;
struct VhostRuntime;

inline constexpr std::string_view kEventExchange = "amq.rabbitmq.event";

/// Owner: the broker. Loss: events are not confirmed and not replayed.
class Events {
 public:
  explicit Events(Broker& broker);

  /// Hears every event, on the broker's thread; must not act on the broker.
  using Listener = std::function<void(std::string_view key, const FieldTable& data)>;
  /// Tells `listener` until its last holder lets go of it.
  void listen(const std::shared_ptr<const Listener>& listener);

  /// False = nothing listens; callers need not build the data.
  bool on() const;
  /// Publishes and tells one event. Shape of the message: data in the headers, timestamp in ms beside it, empty body.
  void emit(std::string_view key, FieldTable data);

  /// The events of the next command with this subject (AuditLine::subject) name `user`, as long as the result is kept.
  std::shared_ptr<const void> expect(std::string subject, std::string user);

  /// The events of one command. As long as it lives, the events of effects name the command's user.
  struct Change : std::vector<std::pair<std::string, FieldTable>> {
    std::shared_ptr<const std::string> author;
  };
  /// What a command is about to change that its effects will not tell: call before it is applied,
  /// and emit what it gives when it succeeded.
  Change of_command(const metadata::Command& command);
  /// As long as the result lives, the events of effects name this user.
  std::shared_ptr<const std::string> act_as(std::string user);
  void of_effect(const metadata::Effect& effect, bool fresh);

  void connection(const Client& session, bool created);
  void channel(const Client& session, std::uint16_t number, bool created);
  void consumer(const Client& session, std::uint16_t channel, const std::string& tag,
                const metadata::QueueDef& queue, bool ack_required, bool created);
  void login(const Client& session, std::string_view user, bool success, std::string_view why);
  void alarm(const std::string& node, const std::string& resource, bool set);

 private:
  /// The default virtual host while it has the exchange, else null.
  VhostRuntime* exchange_home() const;

  /// The user who was expected to give this command, once; "" when the broker gives it.
  std::string take_author(const metadata::Command& command);

  struct Registered;  ///< listeners and expected users
  Broker& broker_;
  std::shared_ptr<Registered> registered_;
  const std::string* author_{nullptr};  ///< of the innermost command that is being carried out
};

}  // namespace warren::broker
