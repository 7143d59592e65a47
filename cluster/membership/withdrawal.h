#pragma once
// Has a running member take this node off the list of members. Owner: Operations.

#include <boost/json/value.hpp>
#include <functional>
#include <string>

#include "base/clock.h"
#include "base/result.h"

namespace warren::membership {

class Operations;
class OperationsEnv;

class Withdrawal {
 public:
  using Completion = std::function<void(Result<void>)>;

  Withdrawal(OperationsEnv& env, Operations& operations, Millis command_ms)
      : env_(env), operations_(operations), command_ms_(command_ms) {}

  /// Succeeds at once on a node that is alone. Errors: unavailable if no other member runs.
  void leave(Completion done);

 private:
  using Answer = std::function<void(Result<boost::json::value>)>;

  /// Has `through` take this node off the list, and waits until its group has followed.
  void ask_off_list(const std::string& through, Answer done);
  /// `through` does not list this node, but only the group can confirm that it has left.
  void leave_unlisted(const std::string& through, const Completion& done);
  void leave_as_voter(const std::string& through, Completion done);

  OperationsEnv& env_;
  Operations& operations_;
  Millis command_ms_;
};

}  // namespace warren::membership
