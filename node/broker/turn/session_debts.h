#pragma once
// The work that a client's session must finish before it ends, and the one wait for that work.
// Pure. Owner: the Client.

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace warren::broker {

class Client;

/// Input and unfinished work are owed only while the session runs. An idle session allocates
/// nothing here.
class SessionDebts {
 public:
  using Done = std::function<void()>;
  using Token = std::shared_ptr<const void>;
  /// Returns the bytes that a driver has yet to give to the protocol. The result must be at least 1
  /// while the protocol is paused, or while the end of the input has not been read.
  using CountInput = std::function<std::size_t()>;

  /// The consumers and deliveries of one channel, which other clients may need.
  class Holdings : public boost::intrusive::list_base_hook<
                       boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
   public:
    virtual ~Holdings() = default;
    /// Returns them to their queues if the channel can go on without them. Repeat: harmless.
    virtual void give_up() = 0;
  };

  explicit SessionDebts(Client& client);
  ~SessionDebts();
  SessionDebts(const SessionDebts&) = delete;
  SessionDebts& operator=(const SessionDebts&) = delete;

  /// Registers work that continues in later turns and needs nothing but the node's time. The client
  /// is touched when the last copy of the token is destroyed. The token may outlive the client.
  [[nodiscard]] Token begin_work();
  bool has_work() const;
  /// Says whether an answer to the client must wait for the deletion of its exclusive queues.
  void set_awaits_deletion(bool awaits);
  /// A consumer of the channel has left the auto-delete queue with this uid, which may end it.
  void await_end_of_queue(std::uint16_t channel, std::uint64_t uid);
  bool awaits_queues(std::uint16_t channel) const;
  /// Calls `done` when those queues of the channel are gone or known to stay, possibly at once.
  void when_queues_ended(std::uint16_t channel, Done done);
  /// No answer can reach the client any more, so the session waits for no deletion of a queue.
  void abandon_deletions();

  /// Calls `done` when the consumers of the closed channel have left, and the queues that end by
  /// that are gone. `done` must not destroy the client.
  void when_channel_paid(std::uint16_t channel, Done done);

  /// The peer has left, and gets no more deliveries. Calls `done` when the input that has arrived
  /// has been handled or given up, which may be at once.
  void end_input(CountInput count, Done done);
  bool has_peer_left() const { return has_peer_left_; }
  /// Returns whether the session of a peer that has left may wait for whatever holds up its input.
  /// For that it gives up everything that other clients need, and the node must have room for it.
  bool outstay_peer();
  void add_holdings(Holdings& holdings) { holdings_.push_back(holdings); }
  /// A channel has got its first consumer (1), or has lost its last one (-1).
  void count_consuming_channels(int change);
  /// Whether the peer has left input that a slow request or an alarm has delayed for a second.
  bool is_input_late() const;

  bool is_clear() const;
  /// Calls `done` at once if is_clear(), and otherwise when the debts are paid or given up. `done`
  /// must not destroy the client.
  void when_paid(Done done);
  bool is_waiting() const;
  /// Ends the wait if it is over. Order: not while the protocol handles input.
  void review();
  /// Call twice a second.
  void tick();

 private:
  enum class Obstacle : std::uint8_t;
  struct State;

  State& state();
  bool is_running() const;
  Obstacle obstacle() const;
  bool may_outstay_peer();
  void begin_wait();
  std::uint64_t input_bytes() const;
  std::uint64_t awaited_ends() const;
  void list_debts();
  void report(const std::string& what_ends, const std::string& given_up) const;
  void abandon_ends();
  void watch_releases();

  Client& client_;
  std::shared_ptr<State> state_;
  boost::intrusive::list<Holdings, boost::intrusive::constant_time_size<false>> holdings_;
  std::uint32_t waiting_at_tick_{0};  // Client::waiting_input() at the last tick
  std::uint8_t stuck_ticks_{0};       // in a row, at which that input waited for a request
  bool has_peer_left_{false};
  std::uint16_t consuming_channels_{0};
};

}  // namespace warren::broker
