#pragma once
// Joins the two sessions of a shovel or a federation link within this cluster, so that one atomic
// commit publishes at the destination and acknowledges at the source.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "node/shovel/engine.h"

namespace warren::broker {
class Broker;
class TransactionCommit;
}  // namespace warren::broker

namespace warren::server {

/// Owner: the engine's host.
class LocalMoves final : public shovel::MoveHost {
 public:
  /// Returns null unless that end has an open channel in a session of this node.
  using FindTransaction = std::function<broker::TransactionCommit*(shovel::End)>;

  LocalMoves(broker::Broker& broker, FindTransaction transaction_of)
      : broker_(broker), transaction_of_(std::move(transaction_of)) {}

  bool begin(const shovel::Move& move, const shovel::Uri& from, const shovel::Uri& to) override;
  void attach_deliveries(std::uint64_t first, std::uint64_t last) override;
  shovel::MoveOutcome outcome() const override { return *outcome_; }
  /// Tells the engine how many of its commits' messages may still wait. Requires: the engine is
  /// destroyed together with this object.
  void tick(shovel::Engine& engine);

 private:
  broker::Broker& broker_;
  const FindTransaction transaction_of_;
  shovel::Move move_;
  std::string source_vhost_;
  /// Shared with the destination's session, which may outlive the connection.
  std::shared_ptr<shovel::MoveOutcome> outcome_;
  const std::shared_ptr<bool> looks_at_source_{std::make_shared<bool>()};
};

}  // namespace warren::server
