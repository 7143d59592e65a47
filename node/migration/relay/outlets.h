#pragma once
// The two ways to put a message into one temporary queue, and into no other queue. The consumer tag
// of a message is its address. Pure.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/cluster_access/slice_loads.h"
#include "node/migration/core/reply_gate.h"
#include "node/migration/relay/census.h"

namespace warren::migration {

/// The message needs no further attempt. `refusal` is empty if it has arrived, or if its queue is
/// gone.
using Settled = std::function<void(const KeptDelivery&, std::string_view refusal)>;

/// Serves queues of this cluster, which all wait if one of them fails. A load keeps the exchange
/// and the routing key.
class LoadOutlet {
 public:
  LoadOutlet(Env& env, std::string vhost, Settled settled);

  void add(KeptDelivery message);
  void advance();
  /// The bytes of all its messages if a load is overdue, and otherwise 0.
  std::size_t stalled_bytes() const;
  /// Set while loads have been failing for some time.
  const std::string& error() const { return error_; }

 private:
  struct Batch {
    std::string slice;
    std::vector<KeptDelivery> messages;
  };

  void settle(const KeptDelivery& message, std::string_view refusal);
  void make_batches();
  void on_loaded(const std::vector<Result<Loaded>>& results);

  Env& env_;
  const std::string vhost_;
  const Settled settled_;
  const std::uint64_t source_;
  std::deque<KeptDelivery> waiting_;
  std::map<metadata::QueueUid, Batch> batches_;  ///< each is repeated until it succeeds
  std::map<metadata::QueueUid, std::uint64_t> loaded_;
  metadata::QueueUid swept_{0};
  std::size_t bytes_{0};
  bool loading_{false};
  Millis made_at_{0}, retry_at_{0};  ///< of the batches
  std::string error_;
  Lifetime lifetime_;
};

/// Serves the old broker's queues, and direct replies on either broker.
class PublishOutlet {
 public:
  PublishOutlet(Context& context, Side home, std::string vhost, Settled settled);

  void add(KeptDelivery message) { waiting_.push_back(std::move(message)); }
  void advance();
  void tick();
  /// The outlet is of no further use once it has an error.
  const std::string& error() const { return error_; }

 private:
  bool publish_first();
  bool reaches_others(const KeptDelivery& message, const FieldTable& headers) const;
  void bind_to_private_exchange(const std::string& queue);
  void on_confirm(std::uint64_t number, bool multiple, bool accepted);

  Context& context_;
  const Side home_;
  const std::string vhost_;
  const Settled settled_;
  std::unique_ptr<AmqpLink> link_;
  std::deque<KeptDelivery> waiting_;
  std::map<std::uint64_t, KeptDelivery> unconfirmed_;  ///< by the number of the publish
  std::uint64_t published_{0};
  std::map<std::string, std::string>
      bound_;  ///< queues, with the reason if the binding was refused
  Millis rebind_at_{0};
  bool binding_{false};
  std::string error_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
