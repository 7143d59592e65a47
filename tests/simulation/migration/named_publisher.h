#pragma once
// A publisher in the stream protocol, with a name and publishing ids.

#include <optional>
#include <vector>

#include "node/migration/streams/stream_client.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/roaming_client.h"

namespace warren::simulation::sites {

/// Its ids rise across both brokers. It has one frame in flight, and never repeats a message.
class NamedPublisher final : public RoamingClient {
 public:
  static constexpr const char* kName = "ledger";

  NamedPublisher(World& world, History& history)
      : RoamingClient(world, Port::stream, kName), history_(history) {}

 private:
  void begin_session() override;
  void take_bytes(std::string_view bytes) override { client_->on_bytes(bytes); }
  void work() override;
  void end_session() override { is_ready_ = false; }
  amqp::Output& session_output() override { return client_->output(); }

  History& history_;
  std::optional<migration::StreamClient> client_;
  std::vector<std::size_t> in_flight_;
  std::size_t confirms_{0};
  bool is_ready_{false};
};

}  // namespace warren::simulation::sites
