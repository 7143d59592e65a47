#pragma once
// Declares, binds, deletes and purges for a client of any protocol. Each operation runs the checks
// of rights.h and then sends a command to the catalogue in the client's name.

#include <cstdint>
#include <functional>
#include <string>

#include "node/clients/caller.h"
#include "node/clients/request_target.h"

namespace warren::broker {

/// The state of one operation across its retries. A protocol sets only the first three members.
struct Operation {
  Attempt attempt{};
  bool is_awaited{true};  ///< false: the client wants no answer, so it may leave at any time
  std::function<bool()> has_given_up{};  ///< see Caller::actor
  PendingRequest request{};
  RequestTarget target{};

  bool has_waited() const { return attempt.outage_since.has_value(); }
  Operation with(const Attempt& next) const { return {next, is_awaited, {}, request, target}; }
};

/// Owner: the object that owns the Caller. Each `done` is called once, synchronously or later,
/// unless the Caller has been closed. An operation retries itself if a name is unknown while the
/// node may be behind, if a permission check is pending, or while it waits for an outage to pass.
/// node/queues/queue/requests has the rules for these retries.
/// Errors: those of rights.h and of the catalogue; cancelled: the client has given the operation
/// up.
class Topology final {
 public:
  template <class T = void>
  using Done = std::function<void(const Result<T>&)>;

  explicit Topology(Caller& caller) : caller_(caller) {}

  struct QueueDeclaration {
    metadata::QueueDef def;
    bool generated{false};     ///< the server has chosen the name
    bool waits_for_end{true};  ///< wait if a queue of that name is being deleted
  };

  /// Both functions report true if the object was created, and false if an equal one existed.
  void declare_exchange(const metadata::ExchangeDef& def, const Done<bool>& done,
                        Operation operation = {});
  void declare_queue(const QueueDeclaration& queue, const Done<bool>& done,
                     Operation operation = {});
  void bind(const metadata::BindingDef& def, const Done<>& done, Operation operation = {});
  /// Removing what does not exist succeeds, provided that the node can be sure of that.
  void unbind(const metadata::BindingDef& def, const Done<>& done, Operation operation = {});
  void delete_exchange(const std::string& name, bool if_unused, const Done<>& done,
                       Operation operation = {});
  /// Both functions report the number of messages that were removed.
  void delete_queue(const std::string& name, const DeleteIf& condition, const Done<Figure>& done,
                    Operation operation = {});
  void purge(const std::string& name, const Done<std::uint64_t>& done, Operation operation = {});

 private:
  template <class T>
  bool begin(RequestKind kind, Operation& operation, const Done<T>& done);
  template <class T>
  bool has_target(RequestTarget::Verdict verdict, const Operation& operation, const Done<T>& done,
                  const Caller::Retry& again);
  template <class T>
  void fail_or_retry(const Error& error, const Operation& operation, const Done<T>& done,
                     const Caller::Retry& again);
  template <class T>
  void repeat_if_safe(const Error& error, const Operation& operation, const Done<T>& done,
                      const Caller::Retry& again);
  template <class T>
  void nothing_to_delete(const Operation& operation, const Done<T>& done,
                         const Caller::Retry& again);
  bool wait_for_leaders_verdict(QueueEndpoint& existing, const QueueDeclaration& queue,
                                const Done<bool>& done, const Operation& operation);
  bool wait_for_end(const QueueDeclaration& queue, const Done<bool>& done,
                    const Operation& operation);
  Actor actor_for(const Operation& operation) const;
  void apply(const metadata::Command& command, const Operation& operation, Done<> done,
             Caller::Retry again);

  Caller& caller_;
};

/// Renews x-expires for a passive declaration.
void note_passive_declaration(const Broker& broker, QueueEndpoint& queue);

}  // namespace warren::broker
