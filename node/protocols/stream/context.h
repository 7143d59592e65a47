#pragma once
// The state that the parts of a stream connection share, once it has opened a virtual host.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "node/clients/caller.h"
#include "node/protocols/stream/access/stream_handle.h"
#include "node/protocols/stream/broker_link.h"
#include "node/protocols/stream/open_commands.h"
#include "node/protocols/stream/stream_protocol.h"
#include "node/wire/stream/frame_writer.h"

namespace warren::stream_protocol {

using stream_wire::Code;
using stream_wire::Command;
using stream_wire::FrameWriter;
using stream_wire::Key;
using Stream = std::shared_ptr<broker::QueueEndpoint>;
using StreamNames = std::set<std::string, std::less<>>;

/// The longest name of a publisher or a consumer.
inline constexpr std::size_t kReferenceBytesMax = 255;

Code code_of(const Error& error);
/// The address that this node gives for itself to `client`. In a cluster, libraries reconnect until
/// it equals the address that another node has given for this one.
broker::StreamAddress own_address(const broker::StreamProtocolOptions& options,
                                  const broker::Client& client);

/// Owner: the session.
class Context {
 public:
  Context(broker::ClientSession& owner, const broker::StreamProtocolOptions& settings,
          OpenCommands& open)
      : session(owner), options(settings), caller(owner, 0), commands(open) {}

  broker::Broker& broker() const { return caller.broker(); }
  const Command& command() const { return commands.current().command; }
  void send(FrameWriter& frame);
  /// Ends the current command without a response.
  void end_command();
  FrameWriter response(Code code) const {
    return FrameWriter::response(command().key, command().correlation, code);
  }
  /// These two send the response and end the current command.
  void respond(FrameWriter& frame);
  void respond(Code code);
  /// Also logs the reason, which the protocol cannot carry.
  void refuse(const Error& error);

  using OnFound = std::function<void(Code, Stream, const broker::Attempt&)>;
  /// Checks the permission and finds the stream that the current command names. `found` gets a null
  /// stream with any code but `ok`, and the attempt with which the command continues.
  void find_stream(access::Permission permission, const OnFound& found,
                   broker::Attempt attempt = {});
  /// False once the stream has been deleted, also if a new one has its name.
  bool exists(const broker::QueueEndpoint& stream) const;
  /// Whether a stream may have been deleted, or created again, without this node's knowledge.
  bool doubts_streams() const;
  /// False only if the permission has been refused, and not while a backend is being asked.
  bool still_permits(access::Permission permission, const broker::QueueEndpoint& stream) const;

  /// The connection has one handle for each stream, so a query covers all its earlier commands.
  StreamHandle& handle_of(const Stream& stream);
  /// Requires: no publisher uses a deleted stream, and no answer of one is awaited.
  void forget_deleted_streams();
  /// Offers the messages that streams have refused of named publishers to those streams again.
  void resend_held();
  /// Whether another connection has fenced messages that this one holds.
  bool is_fenced() const;
  /// The size of those messages.
  std::size_t held_bytes() const;

  broker::ClientSession& session;
  const broker::StreamProtocolOptions& options;
  broker::Caller caller;
  OpenCommands& commands;

 private:
  std::map<metadata::QueueUid, std::unique_ptr<StreamHandle>> handles_;
};

/// Checks a request again after a wait. Errors: those of Caller::may_read, not_found (deleted).
Result<void> check_still_readable(const Context& context, const broker::QueueEndpoint& stream);

}  // namespace warren::stream_protocol
