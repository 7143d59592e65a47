#pragma once
// The part that gives temporary queues and direct reply-to the messages of the other broker. Pure.

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "node/migration/relay/stand_ins.h"

namespace warren::migration {

inline constexpr std::string_view kRelayNote = "relay";

/// Adds the limits of the relay that concern this estate.
void check_temporary_queues(const Estate& estate, Findings& findings);

class Relay final : public Part, private ReplyAddresses {
 public:
  explicit Relay(Context& context);
  ~Relay() override { context_.replies = nullptr; }

  void tick() override;
  void report(Report& report) const override;

 private:
  /// One virtual host in one direction.
  struct Route {
    std::unique_ptr<StandIns> stand_ins;  ///< null after a failure
    std::string error;
    Millis failed_at{0};
  };

  std::optional<std::string> translate(Side from, const ObjectName& address) override;
  /// The unchanged name of a queue that is not temporary; nothing while its copy is expected.
  std::optional<std::string> await_copy(Side from, const ObjectName& queue);
  /// Null if the budget has no room.
  Route* route_for(Side home, const std::string& vhost);
  void renew_census();
  void store_account();
  /// Returns false if the route is no longer needed.
  bool tick_route(const std::string& vhost, Route& route);

  Context& context_;
  RelayAccount account_;
  std::map<std::pair<std::string, Side>, Route> routes_;
  std::deque<StandInTask> tasks_;
  std::map<ObjectName, Millis> awaited_since_;  ///< reply queues without a copy
  Millis counted_{0};                           ///< identifies the estate of the last census
  json::object stored_;
  bool storing_{false}, counting_{false}, has_census_{false};
  std::string error_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
