#pragma once
// The base of the clients that read and write their frames themselves. It gives a connection up
// when the node falls silent, or when an answer takes too long.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class FramedClient : public Client {
 public:
  using Client::Client;

 protected:
  using OnAnswer = std::function<void(std::string_view fields)>;

  virtual void log_in() = 0;
  /// Handles the first frame, and returns its size. Returns 0 if it is incomplete.
  virtual std::size_t take_frame(std::string_view input) = 0;
  /// Called at each tick and after each input, while is_ready() holds.
  virtual void work() = 0;

  /// Whether there is a connection, and no answer is awaited.
  bool is_ready() const { return machine() != nullptr && awaited_.empty(); }
  void work_if_ready();
  /// Returns the number of a new request. The first one of a connection has the number 1.
  std::uint32_t await_answer(OnAnswer then);
  void take_answer(std::uint64_t request, std::string_view fields);
  /// The interval at which the node must send heartbeats.
  std::uint32_t heartbeat_s() const { return static_cast<std::uint32_t>(patience_ / kSecond / 2); }

 private:
  void on_connected() override;
  void on_bytes(std::string_view bytes) override;
  void on_tick() override;

  std::string input_;
  std::map<std::uint64_t, OnAnswer> awaited_;
  std::uint32_t last_request_{0};
  Micros heard_at_{0}, asked_at_{0};
};

}  // namespace warren::simulation::combined
