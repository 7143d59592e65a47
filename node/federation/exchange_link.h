#pragma once
// The link of a federated exchange. Upstream it keeps a queue and an internal exchange, repeats the
// federated exchange's bindings on that exchange, and consumes from the queue. Pure.

#include <string>
#include <vector>

#include "node/federation/basic_link.h"
#include "node/federation/binding_sync.h"

namespace warren::federation {

/// Invariant: an internal exchange is deleted only when the other one has all bindings, so the
/// upstream queue misses no message across a reconnect. Owner: the host's thread.
class ExchangeLink final : public BasicLink {
 public:
  using BasicLink::BasicLink;

  void add_binding(const Binding& binding) override;
  void remove_binding(const Binding& binding) override;
  void set_demand(bool /*has_demand*/) override {}

 private:
  void prepare() override;
  void advance() override;
  amqp::BasicPublish destination_of(std::string_view routing_key) const override;
  bool has_resources() const override { return !upstream_.keeps_resources; }
  void clean_up(const Next& done) override;
  bool has_fallback(const std::string& why) override;

  // These are the steps of prepare(), in their order.
  void declare_queue();
  void keep_queue(const std::string& refusal);
  void on_upstream_queue();
  void ensure_upstream_exchange();
  void choose_suffix();
  void declare_internal_exchange();
  void fill_internal_exchange(bool is_final);
  void send_all_bindings(const Next& done);

  /// Sends a batch of changes, and calls `done` when the upstream has applied them.
  void send_bindings(const Next& done);
  /// Declares passively. Without `missing`, a missing exchange makes the link fail.
  void look_for(const std::string& exchange, const Next& found, const Next& missing = {});
  void delete_exchange(const std::string& exchange, const Next& done);
  void delete_queue(const Next& done);
  const std::string& upstream_exchange() const;
  std::string queue_name() const;
  std::string internal_exchange(char suffix) const { return queue_name() + ' ' + suffix; }

  BindingSync bindings_;
  char suffix_{'B'};
  bool tries_type_{false};   ///< an exchange of type x-federation-upstream is being declared
  bool uses_fanout_{false};  ///< the upstream does not know that type
  Millis checked_at_{0};
  std::string warning_;
};

}  // namespace warren::federation
