#pragma once
// The services that a NodeCore gets from the process around it. server::App provides them with the
// operating system, and the simulator in virtual time. Owner: the loop's thread.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"

namespace warren::placement {
struct DiscSpace;
}

namespace warren::server {

class NodeShell {
 public:
  virtual ~NodeShell() = default;

  // ---- the machine
  virtual void random(std::span<char> into) = 0;
  /// These two are the clocks of broker::BrokerEnv.
  virtual std::int64_t steady_us() const = 0;
  virtual Millis running_ms() const = 0;
  /// The processor time that the loop's thread has used.
  virtual Millis processor_ms() const = 0;
  virtual placement::DiscSpace disc_space() const = 0;
  virtual bool has_disc_alarm() const = 0;
  /// Whether the store lives on its reserve of disc space.
  virtual bool is_disc_full() const = 0;

  // ---- the event loop
  /// Runs `work` after `delay`, in the place of the work of the previous call.
  virtual void set_timer(Millis delay, std::function<void()> work) = 0;
  /// Calls `step` between turns until it returns false.
  virtual void run_in_slices(std::string_view cause, std::function<bool()> step) = 0;
  /// Runs `work` at once, and records how long it has held the loop.
  virtual void run_measured(std::string_view cause, const std::function<void()>& work) = 0;
  /// The shell's own periodic work. It begins each tick of the core, twice a second.
  virtual void on_tick() = 0;

  // ---- the clients
  /// The last step of the start before open_ports(). The queues run already.
  virtual void prepare_for_clients(std::function<void(Result<void>)> done) = 0;
  virtual Result<void> open_ports() = 0;
  virtual void close_ports() = 0;
  virtual std::size_t client_count() const = 0;
  /// Asks all but `may_stay` clients to close their connections.
  virtual void send_clients_away(const char* reason, std::size_t may_stay) = 0;
  /// The stop has begun: closes the ports and outbound links, and asks all clients to leave.
  virtual void stop_serving() = 0;
  /// Ends the remaining connections at once.
  virtual void drop_clients() = 0;

  // ---- the store
  /// The queues are recovered. From now on, the loop must not wait for reads of the disc.
  virtual void begin_background_reads() = 0;
  /// The core submits no further write. The completions of earlier writes must still arrive.
  virtual void stop_writing() = 0;
  /// The node must stop at once, without confirming anything.
  virtual void on_store_failed(const Error& why) = 0;
};

}  // namespace warren::server
