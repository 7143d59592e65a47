#pragma once
// The pair of links to the address /management. Both have the same name and belong to one session.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "node/protocols/amqp10/incoming_link.h"
#include "node/protocols/amqp10/management/management.h"
#include "node/protocols/amqp10/outgoing_link.h"

namespace warren::amqp10 {

/// The session reads no further frame until a request has been answered, so a client may use a
/// queue right after the request that declares it.
class ManagementRequestLink final : public IncomingLink {
 public:
  ManagementRequestLink(Session& session, std::string_view attach_body);

 private:
  void open() override;
  void on_message(std::string_view payload, std::optional<std::uint32_t> delivery_id) override;
  void on_response(Result<std::string> response);

  Management management_;
};

class ManagementResponseLink final : public OutgoingLink {
 public:
  using OutgoingLink::OutgoingLink;

  /// The response waits for credit. Too many waiting responses end the session.
  void respond(std::string response);

 private:
  void open() override;
  void on_credit() override;

  std::deque<std::string> waiting_;
};

}  // namespace warren::amqp10
