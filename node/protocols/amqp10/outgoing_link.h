#pragma once
// A link on which the server sends: counts the credit that the client has granted.

#include <cstddef>
#include <cstdint>

#include "node/protocols/amqp10/link.h"

namespace warren::amqp10 {

class OutgoingLink : public Link {
 public:
  using Link::Link;

  void on_flow(const Flow& flow) final;
  FieldTable describe() const override;

 protected:
  /// Called after each flow. By default the link has nothing to send, and answers at once.
  virtual void on_credit() { answer_flow(true, 0); }

  std::uint32_t credit() const { return credit_; }
  bool draining() const { return drain_; }
  bool owes_flow() const { return drain_ || echo_; }
  /// Uses credit for a message of this size. Returns false, and ends the session at the end of the
  /// turn, if the client takes no message of that size. Requires: credit() is not 0.
  bool use_credit(std::size_t message_size);
  /// Sends the flow that the client has asked for. A drain ends only if the link is `exhausted`.
  void answer_flow(bool exhausted, broker::Figure available);
  /// Sends a flow that says whether the link is the single active consumer of its queue.
  void tell_active(bool active);

 private:
  std::uint32_t credit_{0}, delivery_count_{0};
  bool drain_{false}, echo_{false};
};

}  // namespace warren::amqp10
