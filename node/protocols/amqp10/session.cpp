#include "node/protocols/amqp10/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "node/protocols/amqp10/faults.h"
#include "node/protocols/amqp10/link.h"

namespace warren::amqp10 {
namespace {

/// In transfer frames. The window is renewed when half of it has been used.
constexpr std::uint32_t kIncomingWindow = 400;
constexpr std::uint32_t kOutgoingWindow = UINT32_MAX;

/// A message that has been admitted may be completed, because it cannot leave the memory before.
bool alarm_closes_window(const Connection& connection) {
  return connection.broker().alarms().any() && !connection.admission().has_admitted_body();
}

/// The frame and the later input of its channel wait until the consumers have left their queues,
/// and the queues that end by that are gone.
void send_end(Connection& connection, std::uint16_t channel, const End& end) {
  const auto number = static_cast<std::uint16_t>(channel + 1);
  if (connection.releases.empty() && !connection.debts.awaits_queues(number))
    return connection.send(channel, end);
  connection.hold(channel);
  connection.debts.when_channel_paid(number, [&connection, channel, end] {
    if (!connection.over()) connection.send(channel, end);
    connection.go_on(channel);
  });
}

}  // namespace

Session::Session(Connection& connection, std::uint16_t channel, const Begin& begin)
    : connection_(connection),
      channel_(channel),
      caller_(connection, static_cast<std::uint16_t>(channel + 1)),
      outcomes_(connection, channel, caller_),
      deliveries_(connection, channel, subscriptions_),
      next_incoming_id_(begin.next_outgoing_id),
      remote_outgoing_window_(begin.outgoing_window),
      handle_max_(std::min(begin.handle_max, connection.options().links_max - 1)),
      window_closed_(connection.broker().alarms().any()) {
  incoming_window_ = window_closed_ ? 0 : kIncomingWindow;
  writer_.number_messages();
  writer_.leave_holds_to_protocol();
  writer_.role().watch(subscriptions_);
  deliveries_.set_window(0, begin.incoming_window);
  connection.broker().clients().channel_opened(connection, caller_.number());
  send(Begin{channel, 0, incoming_window_, kOutgoingWindow, handle_max_});
}

Session::~Session() { stop(); }

// ---- frames -------------------------------------------------------------------------------------

Link* Session::link_of(std::uint32_t handle) {
  if (const auto found = links_.find(handle); found != links_.end()) return found->second.get();
  fail({condition::kUnattachedHandle, fmt::format("link handle {} is not attached", handle)});
  return nullptr;
}

void Session::on_attach(std::string_view body) {
  if (!active()) return;
  writer_.flush();
  deliveries_.finish_settlement();
  auto link = make_link(*this, body);
  const std::uint32_t handle = link->handle();
  if (handle > handle_max_)
    return fail({condition::kFramingError,
                 fmt::format("link handle value ({}) exceeds maximum link handle value ({})",
                             handle, handle_max_)});
  if (links_.contains(handle))
    return fail({condition::kHandleInUse, fmt::format("link handle {} is in use", handle)});
  links_.emplace(handle, std::move(link)).first->second->attach();
}

void Session::on_transfer(const Transfer& transfer) {
  if (!active()) return;
  deliveries_.finish_settlement();
  ++next_incoming_id_;
  incoming_window_ -= incoming_window_ == 0 ? 0 : 1;
  has_sent_ = true;
  if (Link* link = link_of(transfer.handle); link != nullptr && link->attached())
    link->on_transfer(transfer);
  if (incoming_window_ <= kIncomingWindow / 2 && !window_closed_) send_flow({});
}

void Session::on_frame(const Performative& performative) {
  if (!active()) return;
  if (const auto* disposition = std::get_if<Disposition>(&performative))
    return deliveries_.on_disposition(*disposition);
  if (const auto* flow = std::get_if<Flow>(&performative)) return on_flow(*flow);
  deliveries_.finish_settlement();
  on_detach(std::get<Detach>(performative));
}

void Session::on_flow(const Flow& flow) {
  if (flow.drain || flow.echo) deliveries_.finish_settlement();
  remote_outgoing_window_ = flow.outgoing_window;
  deliveries_.set_window(flow.next_incoming_id.value_or(0), flow.incoming_window);
  if (deliveries_.has_waiting_links()) connection_.touch();
  if (!flow.handle) {
    if (flow.echo) send_flow({});
  } else if (Link* link = link_of(*flow.handle); link != nullptr && link->attached()) {
    link->on_flow(flow);
  }
}

void Session::on_detach(const Detach& detach) {
  const auto entry = links_.extract(detach.handle);
  if (entry.empty() || !entry.mapped()->attached()) return;
  writer_.flush();
  outcomes_.flush();
  hold();
  entry.mapped()->stop([this, answer = Detach{detach.handle, detach.closed, {}}] {
    send(answer);
    go_on();
  });
}

void Session::send_flow(Flow flow) {
  window_closed_ = alarm_closes_window(connection_);
  if (!window_closed_) incoming_window_ = kIncomingWindow;
  flow.next_incoming_id = next_incoming_id_;
  flow.incoming_window = window_closed_ ? 0 : incoming_window_;
  flow.next_outgoing_id = deliveries_.next_outgoing_id();
  flow.outgoing_window = kOutgoingWindow;
  send(flow);
}

void Session::alarm_changed() {
  if (window_closed_ != alarm_closes_window(connection_)) send_flow({});
}

// ---- the turn -----------------------------------------------------------------------------------

void Session::hold(std::size_t kept_bytes) {
  if (!std::exchange(holds_, true)) connection_.hold(channel_, kept_bytes);
}

void Session::go_on() {
  if (std::exchange(holds_, false)) connection_.go_on(channel_);
}

void Session::want_flush(std::uint32_t handle) {
  due_.push_back(handle);
  connection_.touch();
}

void Session::flush() {
  if (!active()) return;
  if (failure_) return fail(*failure_);
  writer_.flush();
  outcomes_.flush();
  deliveries_.flush();
  if (deliveries_.has_waiting_links()) deliveries_.take_waiting_links(due_);
  flushing_.swap(due_);
  for (const std::uint32_t handle : flushing_)
    if (const auto found = links_.find(handle); found != links_.end() && found->second->attached())
      found->second->flush();
  flushing_.clear();
}

void Session::output_drained() {
  if (!active()) return;
  subscriptions_.resume_consumers();
  if (deliveries_.backlog() != 0 || deliveries_.has_waiting_links()) connection_.touch();
}

void Session::tick(Millis now) {
  if (!active()) return;
  // A delivery that the client has not received in full cannot be released.
  deliveries_.acknowledge_sent();
  using broker::TimeoutAnswer;
  if (const auto limit = subscriptions_.timed_out(
          connection_.broker().env().running_ms(),
          deliveries_.backlog() == 0 ? TimeoutAnswer::release : TimeoutAnswer::close))
    return fail(
        {condition::kPreconditionFailed,
         fmt::format("delivery acknowledgement timed out. Timeout value used: {} ms", *limit)});
  for (const auto& [handle, link] : links_)
    if (link->attached()) link->tick(now);
}

// ---- the end ------------------------------------------------------------------------------------

void Session::on_end() {
  if (!active()) return;
  stop();
  send_end(connection_, channel_, {});
}

void Session::fail(const Fault& fault) {
  if (!active()) return;
  caller_.broker().log().warning(LogArea::connection,
                                 "AMQP 1.0 connection {}: ending the session on channel {}: {}",
                                 connection_.name(), channel_, log_text(fault));
  stop();
  send_end(connection_, channel_, End{fault});
}

void Session::fail_later(Fault fault) {
  if (!failure_) failure_ = std::move(fault);
  connection_.touch();
}

void Session::stop() {
  if (!active()) return;
  writer_.flush();
  outcomes_.flush();
  outcomes_.abandon();
  writer_.abandon();
  deliveries_.acknowledge_sent();
  deliveries_.finish_settlement();
  caller_.close();
  subscriptions_.release();
  for (const auto& [handle, link] : links_) link->abandon();
  caller_.broker().clients().channel_closed(connection_, caller_.number());
  go_on();
}

// ---- listings -----------------------------------------------------------------------------------

broker::ChannelInfo Session::info() const {
  broker::ChannelInfo info;
  subscriptions_.describe(info);
  info.number = caller_.number();
  info.prefetch = 0;
  info.counts = caller_.counts();
  info.confirm = true;
  info.unconfirmed = outcomes_.unconfirmed();
  info.batches = outcomes_.batches();
  info.batch_bytes = writer_.batch_bytes();
  return info;
}

FieldTable Session::describe() const {
  FieldTable row;
  set_number(row, "channel_number", channel_);
  set_number(row, "handle_max", handle_max_);
  set_number(row, "next_incoming_id", next_incoming_id_);
  set_number(row, "incoming_window", window_closed_ ? 0 : incoming_window_);
  set_number(row, "next_outgoing_id", deliveries_.next_outgoing_id());
  set_number(row, "remote_incoming_window", deliveries_.window());
  set_number(row, "remote_outgoing_window", remote_outgoing_window_);
  set_number(row, "outgoing_unsettled_deliveries", info().unacked);
  FieldArray incoming, outgoing;
  for (const auto& [handle, link] : links_)
    if (link->attached())
      (link->request().receiver ? outgoing : incoming).emplace_back(link->describe());
  row.set("incoming_links", FieldValue(std::move(incoming)));
  row.set("outgoing_links", FieldValue(std::move(outgoing)));
  return row;
}

}  // namespace warren::amqp10
