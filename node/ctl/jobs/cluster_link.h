#pragma once
// The calls of a long job. Each may be repeated without harm, so a call that fails is made again,
// through another member when the node does not answer.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/ctl/invocation/context.h"
#include "node/ctl/jobs/progress.h"

namespace warren::ctl {

/// Limits how long one step is repeated.
class Patience {
 public:
  Patience(Surroundings& world, Progress& progress, Millis limit_ms)
      : world_(world), progress_(progress), limit_ms_(limit_ms) {}
  /// Pauses and returns true if the step should be repeated after this error.
  bool retry(const Error& error);
  /// The step has made progress, so the limit begins anew.
  void renew() { failing_since_.reset(); }

 private:
  Surroundings& world_;
  Progress& progress_;
  Millis limit_ms_;
  std::optional<SteadyTime> failing_since_;
};

/// A wait for work that the cluster does by itself.
struct Watch {
  /// The line of progress while the wait goes on, or nothing at its end.
  using Step = Result<std::optional<std::string>>;

  std::string method;  ///< answers with the status, and takes no arguments
  Millis pause_ms{200};
  Millis call_ms{20'000};
  bool reports_at_once{false};
  /// `is_late` says that the time-out of the command has passed.
  std::function<Step(const json::value& status, bool is_late)> judge;
};

class ClusterLink {
 public:
  static constexpr Millis kCallMs = 20'000;

  /// Takes the connection of `context`, and learns the members to fall back on. If the node's
  /// broker does not run, there are none, and no call is repeated.
  ClusterLink(Context& context, Invocation invocation, Progress& progress);

  /// Calls `preferred` if it is given and answers, else the node in use. The call is repeated after
  /// every error that may pass, such as an election.
  Result<json::value> call(const std::string& method, const json::object& args,
                           const std::string& preferred = {}, Millis deadline_ms = kCallMs);
  /// The same for a long call whose rows tell its progress, which `describe` puts into words. Each
  /// row renews the patience.
  using DescribeRow = std::function<std::string(const json::object&)>;
  Result<json::value> call_with_progress(const std::string& method, const json::object& args,
                                         const DescribeRow& describe);
  /// The same for a listing.
  Result<json::array> list(const std::string& method, const json::object& args);
  /// Makes one attempt with a short deadline, for calls whose failure is no obstacle.
  Result<json::value> try_call(const std::string& method, const json::object& args,
                               json::array* rows = nullptr);
  /// As ask_method, which prints the banner, the warnings and the error. The call is repeated only
  /// if the node is lost, so it suits methods that outlast an election by themselves.
  Outcome ask(const std::string& method, const json::object& args, json::array* rows = nullptr);
  /// Returns the status at which the judge has ended the wait.
  Result<json::value> watch(const Watch& watch);

  Patience patience(std::optional<Millis> limit_ms = {}) const;
  /// The node that answered the last call.
  const std::string& answered_by() const { return answered_by_; }
  /// True if the last call was repeated, so that an earlier attempt may have done a part of it.
  bool was_repeated() const { return was_repeated_; }

 private:
  struct Request {
    const std::string& method;
    const json::object& args;
    Millis deadline_ms;
    json::array* rows{nullptr};  ///< receives the rows of the last attempt only
    bool trusts_errors{false};   ///< the error of a node that still runs is final
    std::function<void(const json::object&)> on_row{};
  };

  Result<json::value> attempt(const std::string& node, const Request& request);
  Result<json::value> repeat(const Request& request, Patience&& waiting);
  Result<json::value> repeat(const Request& request, Patience& waiting);
  /// Also notes the members that the node in use knows.
  bool probe_node();
  transport::ControlClient* client_of(const std::string& node);
  void change_node();

  Context& context_;
  Invocation invocation_;
  Progress& progress_;
  std::string cluster_id_, node_, answered_by_;
  std::vector<std::string> members_;
  std::map<std::string, std::unique_ptr<transport::ControlClient>> clients_;
  std::set<std::string> avoided_;  ///< nodes that have failed, and are not preferred again
  bool was_repeated_{false};
};

}  // namespace warren::ctl
