#pragma once
// The handshake of a dial at one address and port. It tries each allowed kind of connection and
// each cookie. Private to cluster/transport.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/transport/calls/dial.h"
#include "cluster/transport/calls/dial_plan.h"

namespace warren::transport {

/// Why an attempt has failed. A dial reports the failure of the highest kind.
enum class DialFailure : std::uint8_t {
  stranger,    ///< the answer, if any, says nothing about the wanted node
  no_answer,   ///< nothing at one of the host's addresses completed a handshake
  other_node,  ///< another node of the host has answered
  refused,     ///< a node refused before it was identified as the wanted one
  conclusive,  ///< the wanted node has refused, so no other address can help
};

/// Owner: gRPC's callbacks, one at a time. cancel() may be called from any thread.
class DialAttempt : public std::enable_shared_from_this<DialAttempt> {
 public:
  struct Outcome {
    Result<std::shared_ptr<Session>> session;
    DialFailure failure{DialFailure::stranger};
    std::uint16_t told_port{0};  ///< the wanted node's port, according to another node
  };
  using Done = std::function<void(Outcome)>;

  DialAttempt(DialRequest request, DialCandidate candidate,
              std::chrono::system_clock::time_point deadline, Done done);

  /// `done` is called once, also after cancel().
  void start();
  void cancel();

 private:
  struct Exchange;

  bool is_wanted(const PeerIdentity& node) const;
  void on_hello(const std::shared_ptr<Exchange>& exchange, const grpc::Status& status);
  void on_prove(const Exchange& exchange, const grpc::Status& status);
  void try_next_wire(const std::string& why);
  void ask_for_port(const std::shared_ptr<Session>& session);
  void fail(const Error& why);
  void finish(Outcome outcome);

  const DialRequest request_;
  const DialCandidate candidate_;
  const std::chrono::system_clock::time_point deadline_;
  Done done_;
  const std::vector<Wire> wires_;
  std::size_t wire_{0};
  std::size_t cookie_{0};
  bool has_met_wanted_{false};
  Error first_failure_, first_refusal_;

  std::mutex lock_;  ///< guards the following
  std::weak_ptr<Exchange> exchange_;
  bool is_cancelled_{false};
};

/// The name of this host, for messages.
std::string own_host();

}  // namespace warren::transport
