#pragma once
// Keeps the members' copies of the timeline equal. Two nodes tell each other their progress, and
// send the events that the other lacks. Pure; the calls go through a function.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/runtime/timeline/timeline.h"

namespace warren::timeline {

/// A node begins an exchange when it has recorded an event, when a member has become reachable, and
/// before it lists events. An idle cluster therefore makes no calls.
class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  using Reply = std::function<void(const Result<boost::json::value>&)>;
  struct Links {
    const Timeline& timeline;
    Origin self;
    std::function<void(const EventRef&)> accept;  ///< adds an event to the timeline
    /// Has the member call answer(). `reply` comes in a later turn.
    std::function<void(const std::string& member, boost::json::object request, Reply reply)> call;
  };

  explicit Exchange(Links links) : links_(std::move(links)) {}

  /// Names the members that answer now. Call it regularly, because it also repeats failed calls.
  void set_members(const std::set<std::string>& names, Millis steady_ms);
  /// Begins an exchange with every member. `done` may be empty; it is called when each has ended or
  /// failed.
  void exchange_with_all(std::function<void()> done);
  boost::json::object answer(const boost::json::object& request) const;

 private:
  /// Counts the members whose exchange a caller awaits, and calls it when the last one is released.
  using Waiter = std::shared_ptr<void>;
  struct Member {
    Origin origin{0};  ///< 0 until it has answered
    Progress progress{};
    std::uint64_t own_sequence{0};  ///< of this process's last event when the call began
    bool is_due{true}, is_called{false};
    std::optional<Millis> retry_at_ms{};
    std::vector<Waiter> waiters{};  ///< for the next call
  };

  void call_due_members();
  void call(const std::string& name, Member& member);
  void take_reply(const std::string& name, const Result<boost::json::value>& reply,
                  std::vector<Waiter> waiters);
  bool lacks_due_events(const Member& member) const;
  void accept_events(const boost::json::object& message) const;

  const Links links_;
  std::map<std::string, Member> members_;
  std::string last_called_;  ///< the members take turns
  std::size_t calls_{0};
  Millis now_ms_{0};
};

}  // namespace warren::timeline
