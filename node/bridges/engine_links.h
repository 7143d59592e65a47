#pragma once
// The two connections of a shovel or a federation link, which carry the bytes of its engine.

#include <array>
#include <memory>
#include <string>

#include "node/bridges/local_moves.h"
#include "node/bridges/shovel_link.h"
#include "node/shovel/engine.h"

namespace warren::server {

/// Owner: the engine's host. Requires: the engine is stopped before either of them is destroyed.
class EngineLinks {
 public:
  /// `cause` and `noun` are constants, as in LinkUser.
  EngineLinks(SocketShared& shared, const char* cause, const char* noun);
  ~EngineLinks();
  EngineLinks(const EngineLinks&) = delete;
  EngineLinks& operator=(const EngineLinks&) = delete;

  /// `name` is the connection's name in listings.
  void connect(shovel::Engine& engine, shovel::End end, const shovel::Uri& uri,
               const std::string& name);
  void disconnect(shovel::End end);
  /// Call after each call into the engine, because either end may now have output or be able to
  /// read again.
  void flush();
  LocalMoves& moves() { return moves_; }
  /// As ShovelLink::publishes(), for the destination.
  broker::LinkPublishes* publishes() const;
  /// The refusals of which the engine has not heard; see LinkUser::repeats_refused().
  std::uint64_t kept_refusals() const { return kept_refusals_; }
  /// Gives a tick to both connections and to the engine.
  void tick(shovel::Engine& engine);

 private:
  class Port;

  broker::TransactionCommit* transaction(shovel::End end) const;

  SocketShared& shared_;
  const char* const cause_;
  const char* const noun_;
  shovel::Engine* engine_{nullptr};
  std::uint64_t kept_refusals_{0};
  std::array<std::unique_ptr<Port>, 2> ports_;
  LocalMoves moves_;
};

}  // namespace warren::server
