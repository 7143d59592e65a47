#pragma once
// What the parts of PeerNet share: settings, the events on their way to the loop, the peers.
// Private to cluster/transport. Locks, in order: core, link, then settings or inbox.

#include <atomic>
#include <map>
#include <mutex>

#include "cluster/transport/calls/control_server.h"
#include "cluster/transport/peers/peer_net.h"
#include "cluster/transport/auth/refusal_log.h"
#include "cluster/transport/sockets/resolver.h"

namespace warren::transport {

class PeerLink;

/// Something for the loop. Frames come in batches: as many as one read brought.
struct PeerEvent {
  enum class Kind { frames, up, down, refused } kind{Kind::frames};
  std::shared_ptr<PeerLink> link;
  std::vector<LaneFrame> frames{};
  std::size_t bytes{0};
  std::uint64_t incarnation{0};
  Error why{};
  std::uint64_t pair{0};  ///< of an up
};

struct PeerNetCore : std::enable_shared_from_this<PeerNetCore> {
  PeerNetOptions options;
  PeerEvents events;
  PeerNet::Post post;
  const Clock& clock;
  Logger& log;
  std::shared_ptr<Workers> workers{std::make_shared<Workers>()};
  std::shared_ptr<RpcModule> module;
  std::array<std::unique_ptr<replica::Transport>, kLanes> lanes;

  /// Guards links and knows_peers. Only the loop changes them.
  mutable std::mutex lock;
  std::map<raft::NodeId, std::shared_ptr<PeerLink>> links;
  bool knows_peers{false};  ///< True from set_peers() until forget_peers().
  Millis silence_checked{0};  ///< by the loop
  std::atomic<std::uint64_t> incarnation{options.incarnation};
  std::atomic<std::uint64_t> links_made{0};
  std::atomic<bool> running{false};
  std::atomic<bool> closed{false};

  /// Guards options.self, options.cookies, own_port, and what was refused or swallowed.
  mutable std::mutex settings_lock;
  std::uint16_t own_port{0};
  RefusalLog refusals;
  std::map<std::string, Millis> swallowed_at;  ///< by address; each is one of a peer's

  std::vector<char> buffer;  ///< for what the loop reads

  std::mutex inbox_lock;
  std::vector<PeerEvent> inbox;
  bool drain_posted{false};

  PeerNetCore(PeerNetOptions chosen, PeerEvents to, PeerNet::Post how, const Clock& time, Logger& lines)
      : options(std::move(chosen)),
        events(std::move(to)),
        post(std::move(how)),
        clock(time),
        log(lines) {}

  /// From any thread; keeps the order.
  void tell(PeerEvent event);
  /// On the loop.
  void drain();
  /// On the loop: does `work` as if it had been posted, and delivers at once what it tells.
  void enter(const std::function<void()>& work);
  /// Whether the loop carries frames itself, with peers that can do it, too.
  bool goes_direct() const;
  /// The same of a peer's address: not for some time after something on the way swallowed a greeting.
  bool goes_direct(const std::string& address) const;
  void swallowed(const std::string& address);
  void deliver(PeerEvent& event);
  PeerIdentity self() const;
  /// From any thread. Null: no peer has this id.
  std::shared_ptr<PeerLink> link_to(const std::string& node_id) const;
  /// From any thread. True if this node knows its peers, and none of them has this id.
  bool is_stranger(const std::string& node_id) const;
  /// On the loop. Returns all links, and leaves the node without knowledge of its peers.
  std::map<raft::NodeId, std::shared_ptr<PeerLink>> take_links();
  /// From any thread: see PeerEvents::on_stranger.
  void stranger(const std::string& node_name);
};

}  // namespace warren::transport
