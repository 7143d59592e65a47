#pragma once
// Answers the requests of another cluster on one connection: those of a standby, of a successor
// and of a primary. The other cluster has proved the credential. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/standby/link/definition_feed.h"
#include "node/standby/link/peer_records.h"
#include "node/standby/link/read_chains.h"
#include "node/standby/link/roles.h"

namespace warren::standby {

/// Owner: the connection.
class Responder {
 public:
  /// `heard` gets each report of the standby about its lag.
  Responder(SiteEnv& env, std::function<void(const Hello&, const json::object&)> heard)
      : env_(env), heard_(std::move(heard)), feed_(env) {}

  void serve(const std::string& method, const Body& request, Reply reply);
  /// Gives up a switchover that this connection began and did not finish.
  void thaw();

 private:
  Result<void> check_readable() const;
  void hello(const Body& request, const Reply& reply);
  void members(const Hello& peer, const Body& request, const Reply& reply);
  void definitions(const Hello& peer, const Body& request, Reply reply);
  void changes(const Hello& peer, const Body& request, Reply reply);
  void read(const Hello& peer, const Body& request, Reply reply);
  void freeze(const Hello& peer, Reply reply);
  void hand_over(const Body& request, Reply reply);
  void fence(const Hello& peer, const Body& request, Reply reply);

  SiteEnv& env_;
  const std::function<void(const Hello&, const json::object&)> heard_;
  DefinitionFeed feed_;
  /// Each read passes the checks of serve() again, because the role may change while it waits.
  ReadChains chains_{
      [this](const Body& request, Reply reply) { serve("read", request, std::move(reply)); }};
  std::optional<Hello> peer_;
  std::uint64_t frozen_in_{0};  ///< the revision with which this connection stopped the clients
  KnownStandby recorded_;
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

/// Makes a cluster that is handing over serve its clients again.
void end_hand_over(SiteEnv& env, const char* why);

}  // namespace warren::standby
