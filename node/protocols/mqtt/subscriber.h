#pragma once
// Carries out SUBSCRIBE and UNSUBSCRIBE, one filter after the other, and restores the subscriptions
// of a resumed session from its bindings.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/clients/topology.h"
#include "node/protocols/mqtt/deliveries.h"

namespace warren::broker {

/// Owner: the session, which creates it at the first SUBSCRIBE or when it is resumed.
class MqttSubscriber {
 public:
  explicit MqttSubscriber(MqttContext& context);

  /// These two require: !waits().
  void begin(mqtt::PacketType type, mqtt::FilterList filters);
  void restore();
  /// While this is true, no further packet may be offered.
  bool waits() const { return work_ != nullptr; }
  MqttDeliveries& deliveries() { return deliveries_; }
  const MqttDeliveries& deliveries() const { return deliveries_; }
  void flush();
  /// Counts the QoS 0 messages that were dropped because the client does not read.
  void tick();
  void close();

 private:
  using Done = std::function<void(const Result<void>&)>;
  using Step = std::function<void(const Done&)>;
  /// A packet that is being carried out, or the restoring of a session.
  struct Work {
    mqtt::PacketType type{};
    mqtt::FilterList filters;
    std::string codes;        ///< one for each finished filter
    std::vector<Step> steps;  ///< of the current filter
    std::size_t next_step{0};
    mqtt::Reason code{};  ///< of the current filter, if its steps succeed
    bool running{false};  ///< a step has not reported yet
  };

  void plan_subscribe(const mqtt::FilterList::Entry& entry);
  void plan_unsubscribe(const std::string& filter);
  void purge_abandoned_group(const std::string& filter, const Done& done);
  void plan_joining(const std::string& filter);
  void step_ended(const Result<void>& result);
  void finish();
  void write_answer(const Work& work);
  void declare(metadata::QueueDef def, const Done& done);
  metadata::QueueDef session_queue(bool acknowledged) const;
  metadata::QueueDef durable_queue(std::string name, std::uint32_t expiry_s,
                                   bool acknowledged) const;
  metadata::BindingDef binding(const std::string& queue, const std::string& filter,
                               FieldTable arguments) const;
  bool has_other_members(const std::string& filter) const;
  void end_group_if_last(const std::string& filter);

  MqttContext& context_;
  Topology topology_;
  MqttSubscriptionTable table_;
  MqttDeliveries deliveries_;
  std::unique_ptr<Work> work_;
  std::uint64_t dropped_{0};
  bool was_full_{false};  // the output, at the last tick
};

}  // namespace warren::broker
