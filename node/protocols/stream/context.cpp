#include "node/protocols/stream/context.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace warren::stream_protocol {

Code code_of(const Error& error) {
  if (access::is_pending(error)) return Code::access_refused;
  if (broker::is_outage(error)) return Code::stream_not_available;
  switch (error.code) {
    case Errc::not_found: return Code::stream_does_not_exist;
    case Errc::permission_denied: return Code::access_refused;
    case Errc::invalid_argument:
    case Errc::already_exists:
    case Errc::conflict:
    case Errc::exhausted:
    case Errc::unsupported: return Code::precondition_failed;
    case Errc::cancelled: return Code::stream_not_available;
    default: return Code::internal_error;
  }
}

broker::StreamAddress own_address(const broker::StreamProtocolOptions& options,
                                  const broker::Client& client) {
  const broker::PeerInfo& peer = client.peer();
  const std::string& node = client.broker().options().node_name;
  const bool alone = client.broker().catalogue().members().size() < 2;
  broker::StreamAddress address = peer.tls ? options.advertised_tls : options.advertised;
  if (address.host.empty()) address.host = alone ? peer.host : node.substr(node.find('@') + 1);
  if (address.port == 0) address.port = peer.port;
  return address;
}

void Context::send(FrameWriter& frame) {
  session.output().append(frame.bytes());
  session.touch();
}

void Context::end_command() {
  commands.end_current();
  session.touch();
}

void Context::respond(FrameWriter& frame) {
  send(frame);
  end_command();
}

void Context::respond(Code code) {
  FrameWriter frame = response(code);
  respond(frame);
}

void Context::refuse(const Error& error) {
  broker().log().warning(LogArea::connection, "stream connection {}: {}", session.name(),
                         printable(error.text));
  respond(code_of(error));
}

void Context::find_stream(access::Permission permission, const OnFound& found,
                          broker::Attempt attempt) {
  const auto fail = [&](const Error& error) {
    if (caller.may_retry(error, attempt))
      return caller.retry(error, attempt,
                          commands.resuming([this, permission, found](broker::Attempt next) {
                            find_stream(permission, found, next);
                          }));
    const bool unsure = error.code == Errc::not_found && attempt.in_vain;
    found(unsure ? Code::stream_not_available : code_of(error), nullptr, attempt);
  };
  const std::string& vhost = caller.vhost_name();
  if (const auto allowed = broker().access().require(caller.who(), vhost, permission,
                                                     access::ResourceKind::queue, command().name);
      !allowed)
    return fail(allowed.error());
  Stream stream = broker().endpoint(vhost, command().name);
  if (!stream) return fail(make_error(Errc::not_found, "no such stream"));
  if (!is_readable_stream(stream->def()))
    return found(Code::stream_does_not_exist, nullptr, attempt);
  found(Code::ok, std::move(stream), attempt);
}

StreamHandle& Context::handle_of(const Stream& stream) {
  auto& handle = handles_[stream->def().uid];
  if (!handle) handle = std::make_unique<StreamHandle>(link_to(broker(), stream));
  return *handle;
}

void Context::forget_deleted_streams() {
  std::erase_if(handles_, [this](const auto& each) { return !exists(*each.second->link().queue); });
}

void Context::resend_held() {
  for (const auto& [uid, handle] : handles_)
    if (exists(*handle->link().queue) && handle->resend_held())
      broker().log().warning(LogArea::connection,
                             "stream connection {}: stream '{}' has no leader or too few discs; "
                             "the messages of named publishers wait until it can store them",
                             session.name(), printable(handle->link().queue->def().name));
}

bool Context::is_fenced() const {
  return std::ranges::any_of(handles_, [](const auto& each) { return each.second->is_fenced(); });
}

std::size_t Context::held_bytes() const {
  std::size_t sum = 0;
  for (const auto& [uid, handle] : handles_) sum += handle->held_bytes();
  return sum;
}

/// As with the default exchange, a node that is cut off goes on serving the streams that it
/// reaches.
bool Context::doubts_streams() const {
  return !broker().env().freshness().is_current && !broker().env().lacks_majority();
}

bool Context::exists(const broker::QueueEndpoint& stream) const {
  return broker().catalogue().find_queue(stream.def().uid) != nullptr;
}

bool Context::still_permits(access::Permission permission,
                            const broker::QueueEndpoint& stream) const {
  const auto allowed = broker().access().require(caller.who(), caller.vhost_name(), permission,
                                                 access::ResourceKind::queue, stream.def().name);
  return allowed || access::is_pending(allowed.error());
}

Result<void> check_still_readable(const Context& context, const broker::QueueEndpoint& stream) {
  if (auto allowed = context.caller.may_read(stream.def().name); !allowed) return allowed;
  if (!context.exists(stream)) return make_error(Errc::not_found, "the stream is deleted");
  return {};
}

}  // namespace warren::stream_protocol
