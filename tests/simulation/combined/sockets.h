#pragma once
// TCP connections between clients and the shipped sessions of whole nodes. A client has a host of
// its own, so its bytes and the end of its connection reach the kernel of a stalled node.
// A connection ends by the same steps as a server::SocketSession.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/queues/protocol_clients.h"
#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::combined {

using whole_nodes::Machine;
using whole_nodes::Site;

class PauseWatch;

class Socket final : public broker::SessionDriver, public std::enable_shared_from_this<Socket> {
 public:
  Socket(Machine& machine, PauseWatch& pauses, ClientSocket::Events events);

  const Machine& machine() const { return machine_; }
  void send(std::string bytes);
  /// The node still gets the bytes that were sent. No event follows.
  void close();

 private:
  friend class Sockets;

  void want_read() override { at_node(0, &Socket::read); }
  void want_write() override;
  std::size_t unread_bytes() const override { return input_.size(); }
  bool has_hung_up() const override { return has_input_ended_; }
  bool has_hung_up_in_stall() const override;

  void send_segment(std::string bytes);
  Micros next_arrival(Micros& last);
  void at_node(Millis delay, void (Socket::*step)());
  void accept();
  void read();
  void write();
  void tick();
  void look_for_peer();
  /// Lets the session handle the input that has arrived, and then ends it.
  void end_after_debts();
  bool is_handling_last_input();
  void drop(const std::string& why);
  /// Closes the node's end. The session stays until it has paid its debts.
  void close_at_node();
  /// The client notices the end after `delay`.
  void tell_client(Micros delay);
  void destroy_session();

  Machine& machine_;
  World& world_;
  whole_nodes::App* app_;  ///< null once the session is destroyed
  PauseWatch& pauses_;
  const ClientSocket::Events events_;
  std::function<std::unique_ptr<broker::Protocol>()> make_session_;
  std::unique_ptr<broker::Protocol> session_;
  std::string input_;
  Micros last_at_node_{0}, last_at_client_{0};
  Millis last_data_ms_{0};
  bool has_client_left_{false};
  bool has_input_ended_{false};  ///< The end has reached the node's host.
  bool has_read_end_{false};
  bool was_reset_{false};  ///< The client's host has refused a write, so the next one fails.
  bool awaits_debts_{false}, is_closed_{false};
};

/// Its destructor ends the processes of the site.
class Sockets final : private whole_nodes::ClientConnections {
 public:
  explicit Sockets(Site& site);
  ~Sockets() override;

  /// Connects to a random node. Returns null if that node takes no clients.
  std::shared_ptr<Socket> dial(const ClientNetwork::MakeSession& make, ClientSocket::Events events);
  /// Ends the machine's sessions and its process.
  void kill(Machine& machine, bool loses_power);

 private:
  std::size_t count(const Machine& machine) const override { return sockets_of(machine).size(); }
  void send_away(const Machine& machine, const std::string& reason, std::size_t may_stay) override;
  void drop(const Machine& machine) override;
  void destroy_sessions(const Machine& machine) override;
  std::vector<std::shared_ptr<Socket>> sockets_of(const Machine& machine) const;

  Site& site_;
  std::vector<std::shared_ptr<Socket>> open_;
  std::map<int, std::unique_ptr<PauseWatch>> pauses_;  ///< by machine
  std::uint16_t last_port_{0};
};

}  // namespace warren::simulation::combined
