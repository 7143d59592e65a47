#include "node/protocols/amqp10/link.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "node/protocols/amqp10/faults.h"
#include "node/wire/amqp10/address.h"

namespace warren::amqp10 {
namespace {

/// Returns a short form of a client's text that may be a part of a queue's name.
std::string queue_name_part(std::string_view text) {
  constexpr std::size_t kLongest = 80;
  std::string part(text.substr(0, kLongest));
  std::ranges::replace_if(
      part, [](unsigned char c) { return c < 0x20 || c > 0x7e; }, '_');
  return part;
}

std::size_t unusual_bytes_of(std::string_view attach_body) {
  constexpr std::size_t kUsual = 1024;
  return std::max(attach_body.size(), kUsual) - kUsual;
}

const char* unsupported_part(const Attach& attach, const Terminus& terminus) {
  if (terminus.coordinator) return "Transactions not supported";
  if (attach.resumes) return "Link recovery not supported";
  if (attach.receiver_settles_second && attach.snd_settle_mode != SenderSettles::settled)
    return "rcv-settle-mode second not supported";
  return nullptr;
}

}  // namespace

Link::Link(Session& session, std::string_view attach_body)
    : session_(session),
      attach_body_(attach_body),
      request_(std::get<Attach>(*read_performative(attach_body_))) {
  session_.connection().attach_bytes += unusual_bytes_of(attach_body_);
}

Link::~Link() { session_.connection().attach_bytes -= unusual_bytes_of(attach_body_); }

void Link::attach() {
  session_.hold();
  const auto own = read_terminus(request_.receiver ? request_.source : request_.target);
  if (!own) return fail(Fault{condition::kInvalidField, own.error().text});
  terminus_ = *own;
  if (const char* part = unsupported_part(request_, terminus_))
    return fail(Fault{condition::kNotImplemented, part});
  if (terminus_.dynamic && terminus_.address)
    return fail(Fault{condition::kInvalidField, "a dynamic terminus must not have an address"});
  open();
}

void Link::send_attach(Attach answer, std::string_view own_terminus) {
  const bool sends = request_.receiver;
  answer.name = request_.name;
  answer.handle = handle();
  answer.receiver = !sends;
  // A library may give a link up, without reading its error, if the answer names other modes.
  const bool refuses = own_terminus.empty();
  answer.snd_settle_mode = sends && !refuses && request_.snd_settle_mode == SenderSettles::mixed
                               ? SenderSettles::unsettled
                               : request_.snd_settle_mode;
  answer.receiver_settles_second = (sends || refuses) && request_.receiver_settles_second;
  answer.source = sends ? value_of(own_terminus) : request_.source;
  answer.target = sends ? request_.target : value_of(own_terminus);
  if (sends) answer.initial_delivery_count = 0;
  session_.send(answer);
  session_.go_on();
}

void Link::accept(Attach answer) {
  state_ = State::attached;
  send_attach(answer, request_.receiver ? encode_source(terminus_) : encode_target(terminus_));
}

void Link::fail(const Fault& fault) {
  if (state_ == State::detached) return;
  caller().broker().log().info(LogArea::connection, "AMQP 1.0 connection {}: detaching link {}: {}",
                               session_.connection().name(), handle(), log_text(fault));
  if (state_ == State::opening) send_attach({}, {});
  session_.outcomes().flush();
  stop([] {});
  session_.send(Detach{handle(), true, fault});
}

void Link::fail(const Error& error) {
  // Libraries recover a connection that was forced to close, but not a link that was refused.
  if (broker::is_outage(error))
    return session_.connection().fail(make_fault(condition::kForced, error.text));
  if (error.code == Errc::permission_denied) return session_.fail(fault_of(error));
  fail(fault_of(error));
}

void Link::retry_or_fail(const Error& error, broker::Attempt attempt, broker::Caller::Retry again) {
  if (!caller().may_retry(error, attempt)) return fail(final_error(caller(), error, attempt));
  caller().retry(error, attempt, std::move(again));
}

void Link::stop(const Then& done) {
  state_ = State::detached;
  session_.deliveries().forget(handle());
  leave([&session = session_, queue = std::exchange(own_queue_, {}), done] {
    if (queue.empty()) return done();
    // If this fails, the queue goes with the connection.
    session.topology().delete_queue(queue, {}, [done](const Result<broker::Figure>&) { done(); },
                                    {.attempt = {.is_optional = true}, .is_awaited = false});
  });
}

void Link::abandon() {
  if (state_ != State::detached) stop([] {});
}

void Link::on_transfer(const Transfer&) {
  fail(Fault{condition::kIllegalState, "the receiver of a link must not send transfers"});
}

FieldTable Link::describe() const {
  static constexpr std::array kModes{"unsettled", "settled", "mixed"};
  FieldTable row;
  set_number(row, "handle", handle());
  row.set("link_name", FieldValue(std::string(request_.name)));
  row.set(request_.receiver ? "source_address" : "target_address",
          terminus_.address ? FieldValue(std::string(*terminus_.address)) : FieldValue());
  if (request_.receiver)
    row.set("send_settled", FieldValue(request_.snd_settle_mode == SenderSettles::settled));
  else
    row.set("snd_settle_mode",
            FieldValue(kModes.at(static_cast<std::size_t>(request_.snd_settle_mode))));
  return row;
}

// ---- queues -------------------------------------------------------------------------------------

void Link::set_address(std::string address) {
  address_ = std::move(address);
  terminus_.address = address_;
}

metadata::QueueDef Link::queue_definition(std::string name) const {
  metadata::QueueDef def;
  def.vhost = caller().vhost_name();
  def.name = std::move(name);
  def.user = caller().who().name;
  def.home = caller().broker().options().self;
  def.level = metadata::CompatLevel::v4_2;
  return def;
}

void Link::ensure_queue(const std::string& name, const Then& then, broker::Attempt attempt) {
  const auto exists = [this, name] {
    const auto queue = caller().broker().endpoint(caller().vhost_name(), name);
    return queue && caller().broker().queue_deleter().state(queue->def().uid) ==
                        broker::QueueDeleter::State::open;
  };
  if (exists()) return then();
  if (caller().may_catch_up(attempt))
    return caller().catch_up(attempt,
                             [=, this](broker::Attempt next) { ensure_queue(name, then, next); });
  metadata::QueueDef def = queue_definition(name);
  def.durable = terminus_.durable != 0;
  session_.topology().declare_queue({std::move(def)}, [=, this](const Result<bool>& made) {
    if (made || (made.error().code == Errc::conflict && exists())) return then();
    fail(made.error());
  });
}

void Link::declare_own_queue(const Then& then) {
  const std::string prefix =
      terminus_.dynamic ? "amq.dyn-" + queue_name_part(session_.connection().container_id()) + "-" +
                              queue_name_part(request_.name) + "-"
                        : "amq.gen-";
  const std::string name = caller().broker().random_name(prefix);
  metadata::QueueDef def = queue_definition(name);
  def.durable = false;
  def.exclusive = true;
  def.owner_connection = session_.connection().id();
  session_.topology().declare_queue({std::move(def), true}, [=, this](const Result<bool>& made) {
    if (!made) return fail(made.error());
    own_queue_ = name;
    if (terminus_.dynamic) {
      set_address(queue_address(name));
      terminus_.expiry_policy = "link-detach";
    }
    then();
  });
}

}  // namespace warren::amqp10
