#pragma once
// The part that gives each broker the exchanges, queues and bindings that clients have declared on
// the other one. Without them, a publisher would not reach a consumer on the other side. Pure.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/migration/definitions/binding_arguments.h"
#include "node/migration/definitions/comparison.h"
#include "node/migration/queues/queue_mover.h"

namespace warren::migration {

/// An object that both brokers have had is not copied again, because a client has then deleted it.
/// The exception is a queue that is still in use on the other side.
class TopologySync final : public Part {
 public:
  TopologySync(Context& context, const QueueMover& queues) : context_(context), queues_(queues) {}

  void tick() override;
  void report(Report& report) const override;
  void retry() override { refused_.clear(); }
  /// The old broker may have restarted, and lost its transient objects.
  void note_restart() { restarted_ = true; }

 private:
  struct Request {
    std::string identity;
    ApiRequest http;
    std::optional<metadata::BindingDef> binding{};  ///< is sent with AMQP instead
  };

  void reconcile(ComparisonRef comparison);
  std::vector<Definition> choose(const std::vector<Definition>& lone, Side side);
  bool belongs_on_old(const Definition& definition) const;
  bool is_transient(const Definition& definition) const;
  bool revives(const Definition& queue, Side side);
  void send_next();
  void on_sent(const Result<void>& result);
  void end_pass(const Result<void>& result);

  Context& context_;
  const QueueMover& queues_;
  ComparisonRef last_;
  std::set<std::string> shared_before_;  ///< identities that are on one side, and were on both
  std::map<std::string, std::string> refused_;  ///< by the old broker: identity and reason
  std::deque<Request> requests_;
  std::unique_ptr<BindingCall> binding_;
  Millis compared_{0}, complete_since_{0};  ///< times of estates
  bool busy_{false}, has_copied_{false}, restarted_{false};
  std::string error_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
