#pragma once
// Declares, binds, deletes and purges for a client of any protocol. Each operation runs the checks
// of rights.h and then sends a command to the catalogue in the client's name.

#include <cstdint>
#include <functional>
#include <string>

#include "node/clients/caller.h"

namespace warren::broker {

/// Owner: the object that owns the Caller. Each `done` is called once, synchronously or later,
/// unless the Caller has been closed. An operation retries itself if a name is unknown while the
/// node may be behind, if a permission check is pending, or while it waits for an outage to pass.
/// `attempt` holds the state of these retries.
/// Errors: those of rights.h and of the catalogue.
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
                        Attempt attempt = {});
  void declare_queue(const QueueDeclaration& queue, const Done<bool>& done, Attempt attempt = {});
  void bind(const metadata::BindingDef& def, const Done<>& done, Attempt attempt = {});
  /// Removing what does not exist succeeds, provided that the node can be sure of that.
  void unbind(const metadata::BindingDef& def, const Done<>& done, Attempt attempt = {});
  void delete_exchange(const std::string& name, bool if_unused, const Done<>& done,
                       Attempt attempt = {});
  /// Both functions report the number of messages that were removed.
  void delete_queue(const std::string& name, DeleteIf condition, const Done<std::uint64_t>& done,
                    Attempt attempt = {});
  void purge(const std::string& name, const Done<std::uint64_t>& done, Attempt attempt = {});

 private:
  template <class T, class Again>
  void fail_or_retry(const Error& error, Attempt attempt, const Done<T>& done, const Again& again);
  template <class T, class Again>
  void nothing_to_delete(Attempt attempt, const Done<T>& done, const Again& again);
  bool wait_for_end(const QueueDeclaration& queue, const Done<bool>& done, Attempt attempt);
  template <class T>
  void fail_or_wait(const Error& error, Attempt attempt, const Done<T>& done,
                    const Caller::Retry& again);
  void apply(const metadata::Command& command, Attempt attempt, Done<> done, Caller::Retry again);

  Caller& caller_;
};

}  // namespace warren::broker
