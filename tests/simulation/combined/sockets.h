#pragma once
// TCP connections between clients and the shipped sessions of whole nodes. A client has a host of
// its own, so its bytes and the end of its connection reach the kernel of a stalled node.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/protocol_clients.h"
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

  Micros next_arrival(Micros& last);
  void at_node(Millis delay, void (Socket::*step)());
  void accept();
  void read();
  void write();
  void tick();
  void drop();
  /// The client notices the end after `delay`.
  void end_session(Micros delay);

  Machine& machine_;
  World& world_;
  whole_nodes::App* app_;  ///< null once the node has closed the connection
  PauseWatch& pauses_;
  const ClientSocket::Events events_;
  std::function<std::unique_ptr<broker::Protocol>()> make_session_;
  std::unique_ptr<broker::Protocol> session_;
  std::string input_;
  Micros last_at_node_{0}, last_at_client_{0};
  Millis last_data_ms_{0};
  bool has_input_ended_{false}, has_client_left_{false};
};

/// Its destructor ends the processes of the site.
class Sockets {
 public:
  explicit Sockets(Site& site);
  ~Sockets();

  /// Connects to a random node. Returns null if that node takes no clients.
  std::shared_ptr<Socket> dial(const ClientNetwork::MakeSession& make, ClientSocket::Events events);
  /// Ends the machine's sessions and its process.
  void kill(Machine& machine, bool loses_power);

 private:
  void watch_nodes();

  Site& site_;
  std::vector<std::shared_ptr<Socket>> open_;
  std::map<int, std::unique_ptr<PauseWatch>> pauses_;  ///< by machine
  std::uint16_t last_port_{0};
};

}  // namespace warren::simulation::combined
