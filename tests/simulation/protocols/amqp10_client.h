#pragma once
// A simulated connection of AMQP 1.0 with one session. It has at most one link in each direction.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "node/wire/amqp10/types/writer.h"
#include "tests/simulation/protocols/wire_client.h"

namespace warren::simulation {

class Amqp10Client : public WireClient {
 protected:
  enum class Outcome : std::uint8_t { accepted = 0x24, rejected, released, modified };
  using Fields = std::function<void(amqp10::Writer&)>;
  /// The sections of a delivered message. They point into the frame.
  struct Transfer {
    std::uint32_t id{0};
    std::uint64_t delivery_count{0};
    amqp10::Value annotations, properties, body;
  };

  /// An empty address means that there is no link in that direction.
  Amqp10Client(Shared& shared, std::string name, std::string target, std::string source);

  virtual void on_transfer(const Transfer&) {}
  virtual void on_outcome(std::uint32_t /*id*/, Outcome) {}

  bool is_attached() const { return is_open() && unattached_ == 0; }
  bool has_credit() const { return is_attached() && sent_ < send_limit_; }
  /// Sends a message and returns its delivery id. Requires: has_credit().
  std::uint32_t transfer(const Fields& sections);
  /// Lets the node send so many more messages.
  void grant(std::uint32_t credit);
  /// `modified` counts as a failed delivery, and sets the annotation `x-opt-mark`.
  void settle(std::uint32_t id, Outcome outcome, std::uint64_t mark = 0);

 private:
  void greet() override;
  std::size_t take(std::string_view input) override;
  void send_frame(std::uint8_t code, const Fields& fields, const std::string& payload = {});
  void begin();
  void attach(bool receives, const std::string& address);
  void on_performative(const amqp10::Value& performative, std::string_view payload);
  void take_transfer(amqp10::Reader fields, std::string_view payload);
  void take_disposition(amqp10::Reader fields);
  bool manages() const { return target_ == "/management"; }

  const std::string target_, source_;
  int unattached_{0};
  std::uint64_t sending_handle_{0};  ///< the node's number for the link to the target
  std::uint32_t sent_{0}, send_limit_{0}, received_{0}, receive_limit_{0};
  std::uint32_t first_incoming_id_{0}, first_delivery_count_{0};
};

}  // namespace warren::simulation
