#pragma once
// The part that moves persistent MQTT sessions and retained messages. Pure.

#include <map>
#include <memory>
#include <string>

#include "node/migration/mqtt/retained_sync.h"
#include "node/migration/mqtt/session_sync.h"

namespace warren::migration {

class MqttMover final : public Part {
 public:
  explicit MqttMover(Context& context);
  ~MqttMover() override;
  MqttMover(const MqttMover&) = delete;
  MqttMover& operator=(const MqttMover&) = delete;

  void tick() override;
  void report(Report& report) const override;
  void retry() override;

 private:
  static constexpr std::size_t kTopicsMax = 200'000, kVhostsMax = 64;

  void follow(std::shared_ptr<const OldMqtt> old);
  /// Null if the old broker has no MQTT listener, or if there are too many virtual hosts.
  RetainedSync* retained_of(const std::string& vhost);

  Context& context_;
  std::shared_ptr<const OldMqtt> old_;
  Phase phase_{Phase::none};
  bool is_reading_{false};
  SessionSync sessions_{context_};
  std::size_t topic_room_{kTopicsMax};
  std::map<std::string, RetainedSync> retained_;
  std::set<std::string> skipped_vhosts_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
