#pragma once
// The link of a federated queue. It consumes from the upstream queue with a low priority, and only
// while the consumers of the federated queue keep up. Pure.

#include <cstdint>
#include <string>
#include <vector>

#include "node/federation/basic_link.h"

namespace warren::federation {

/// Decides from samples of a queue's length whether its consumers need more messages. They do if
/// they would empty the queue within a second.
class BacklogGauge {
 public:
  /// `forwarded` is the number of messages that the link had published when it asked.
  bool wants_more(std::uint64_t ready, std::uint64_t forwarded, Millis now);

 private:
  struct Sample {
    std::uint64_t ready{0}, forwarded{0};
    Millis at{0};
  };
  Sample start_;                 ///< of the current period
  std::uint64_t per_second_{0};  ///< messages that consumers took in the previous period
};

/// Owner: the host's thread.
class QueueLink final : public BasicLink {
 public:
  using BasicLink::BasicLink;

  void add_binding(const Binding& /*binding*/) override {}
  void remove_binding(const Binding& /*binding*/) override {}
  void set_demand(bool has_demand) override;

 private:
  void prepare() override;
  void advance() override;
  amqp::BasicPublish destination_of(std::string_view routing_key) const override;

  void declare_upstream_queue();
  void on_upstream_queue();
  bool is_sample_due() const;
  void sample_backlog();
  const std::string& upstream_queue() const;

  bool has_demand_{false};
  bool has_room_{false};    ///< according to the last sample
  bool has_sample_{false};  ///< since the connection was made and the demand began
  Millis sampled_at_{0};
  std::uint64_t sampled_forwarded_{0}, sampled_ready_{0};
  std::uint64_t allowed_until_{0};  ///< limits forwarded() for an exclusive queue
  BacklogGauge gauge_;
};

}  // namespace warren::federation
