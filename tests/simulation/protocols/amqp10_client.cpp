#include "tests/simulation/protocols/amqp10_client.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace warren::simulation {

namespace {

using namespace std::string_view_literals;

/// The descriptors of the standard, parts 2, 3 and 5.
enum Amqp10Code : std::uint8_t {
  kCodeOpen = 0x10,
  kCodeBegin,
  kCodeAttach,
  kCodeFlow,
  kCodeTransfer,
  kCodeDisposition,
  kCodeSource = 0x28,
  kCodeTarget,
  kCodeSaslMechanisms = 0x40,
  kCodeSaslInit,
  kCodeSaslOutcome = 0x44,
  kCodeHeader = 0x70,
  kCodeAnnotations = 0x72,
  kCodeProperties,
  kCodeData = 0x75,
  kCodeValue = 0x77,
};

constexpr std::uint32_t kSessionWindow = 1'000'000;
constexpr std::uint32_t kOwnSenderHandle = 0, kOwnReceiverHandle = 1;

std::uint32_t next_uint(amqp10::Reader& fields) {
  return static_cast<std::uint32_t>(fields.next().as_unsigned().value_or(0));
}

}  // namespace

Amqp10Client::Amqp10Client(Shared& shared, std::string name, std::string target, std::string source)
    : WireClient(shared, std::move(name), std::string("\0\0\0\x08\x02\0\0\0"sv)),
      target_(std::move(target)),
      source_(std::move(source)) {}

// ---- sending

void Amqp10Client::send_frame(std::uint8_t code, const Fields& fields, const std::string& payload) {
  std::string body, frame;
  amqp10::Writer writer(body);
  const auto list = writer.described(code).begin_list();
  fields(writer);
  writer.end_fields(list);
  ByteWriter head(frame);
  head.u32(static_cast<std::uint32_t>(8 + body.size() + payload.size()));
  head.u8(2);
  head.u8(code == kCodeSaslInit ? 1 : 0);
  head.u16(0);
  send(frame + body + payload);
}

void Amqp10Client::greet() {
  sent_ = send_limit_ = received_ = receive_limit_ = 0;
  unattached_ = (target_.empty() ? 0 : 1) + (source_.empty() ? 0 : 1);
  send(std::string("AMQP\3\1\0\0"sv));
}

void Amqp10Client::begin() {
  constexpr std::uint32_t kIdleMs = 2'000;
  send(std::string("AMQP\0\1\0\0"sv));
  send_frame(kCodeOpen,
             [&](amqp10::Writer& w) { w.string(name()).null().null().null().uint(kIdleMs); });
  send_frame(kCodeBegin,
             [](amqp10::Writer& w) { w.null().uint(0).uint(kSessionWindow).uint(kSessionWindow); });
  if (!target_.empty()) attach(false, target_);
  if (!source_.empty()) attach(true, source_);
}

void Amqp10Client::attach(bool receives, const std::string& address) {
  send_frame(kCodeAttach, [&](amqp10::Writer& w) {
    w.string("link").uint(receives ? kOwnReceiverHandle : kOwnSenderHandle).boolean(receives);
    w.ubyte(manages() ? 1 : 0).ubyte(0);
    for (const Amqp10Code end : {kCodeSource, kCodeTarget}) {
      const auto terminus = w.described(end).begin_list();
      if (manages() || receives == (end == kCodeSource)) w.string(address);
      w.end_fields(terminus);
    }
    w.null().null().uint(0).null().null().null();
    const auto properties = w.begin_map();
    if (manages()) w.symbol("paired").boolean(true);
    w.end_map(properties);
  });
}

std::uint32_t Amqp10Client::transfer(const Fields& sections) {
  std::string payload;
  amqp10::Writer writer(payload);
  sections(writer);
  const auto fields = [&](amqp10::Writer& w) {
    w.uint(kOwnSenderHandle).uint(sent_).binary(std::to_string(sent_)).uint(0).boolean(manages());
  };
  send_frame(kCodeTransfer, fields, payload);
  return sent_++;
}

void Amqp10Client::grant(std::uint32_t credit) {
  if (!is_attached() || received_ + credit <= receive_limit_) return;
  receive_limit_ = received_ + credit;
  send_frame(kCodeFlow, [&](amqp10::Writer& w) {
    w.uint(first_incoming_id_ + received_).uint(kSessionWindow).uint(sent_).uint(kSessionWindow);
    w.uint(kOwnReceiverHandle).uint(first_delivery_count_ + received_).uint(credit);
  });
}

void Amqp10Client::settle(std::uint32_t id, Outcome outcome, std::uint64_t mark) {
  send_frame(kCodeDisposition, [&](amqp10::Writer& w) {
    w.boolean(true).uint(id).null().boolean(true);
    const auto state = w.described(static_cast<std::uint64_t>(outcome)).begin_list();
    if (outcome == Outcome::modified) {
      const auto annotations = w.boolean(true).boolean(false).begin_map();
      w.symbol("x-opt-mark").long_(static_cast<std::int64_t>(mark)).end_map(annotations);
    }
    w.end_fields(state);
  });
}

// ---- receiving

std::size_t Amqp10Client::take(std::string_view input) {
  constexpr std::size_t kHead = 8;
  if (input.size() < kHead) return 0;
  if (input.starts_with("AMQP")) return kHead;
  const std::size_t size = load_be<std::uint32_t>(input.data());
  if (size < kHead) broken("frames-are-whole", "gets a frame that is too short");
  if (input.size() < size) return 0;
  if (size == kHead) return size;
  amqp10::Reader body(input.substr(kHead, size - kHead));
  const amqp10::Value performative = body.next();
  if (body.failed() || !performative.well_formed())
    broken("frames-are-whole", "gets a malformed performative");
  on_performative(performative, body.rest());
  return size;
}

void Amqp10Client::on_performative(const amqp10::Value& performative, std::string_view payload) {
  amqp10::Reader fields = performative.items();
  switch (const std::uint64_t code = performative.descriptor_code().value_or(0)) {
    case kCodeSaslMechanisms:
      return send_frame(kCodeSaslInit,
                        [](amqp10::Writer& w) { w.symbol("PLAIN").binary("\0guest\0guest"sv); });
    case kCodeSaslOutcome: return begin();
    case kCodeOpen: return set_open();
    case kCodeBegin:
      fields.skip(1);
      first_incoming_id_ = next_uint(fields);
      return;
    case kCodeAttach: {
      fields.skip(1);
      const std::uint32_t handle = next_uint(fields);
      const bool node_receives = fields.next().as_bool().value_or(false);
      fields.skip(node_receives ? 3 : 2);
      if (fields.next().is_null()) return;  // The link is refused, and a detach follows.
      fields.skip(3);
      if (node_receives) sending_handle_ = handle;
      if (!node_receives) first_delivery_count_ = next_uint(fields);
      --unattached_;
      return;
    }
    case kCodeFlow:
      fields.skip(4);
      if (!target_.empty() && fields.next().as_unsigned() == sending_handle_) {
        send_limit_ = next_uint(fields);
        send_limit_ += next_uint(fields);
      }
      return;
    case kCodeTransfer: return take_transfer(fields, payload);
    case kCodeDisposition: return take_disposition(fields);
    default: {  // detach, end or close
      std::string text(performative.encoded());
      std::erase_if(text, [](char letter) { return letter < ' ' || letter > '~'; });
      const std::string how = fmt::format("gets the performative {:x}: {}", code, text);
      if (is_attached() && undisturbed()) broken("clients-go-on", how);
      say("{}", how);
      hang_up();
    }
  }
}

void Amqp10Client::take_transfer(amqp10::Reader fields, std::string_view payload) {
  if (++received_ > receive_limit_) broken("credit-is-kept", "gets a transfer without credit");
  Transfer message;
  fields.skip(1);
  message.id = next_uint(fields);
  for (amqp10::Reader sections(payload); !sections.at_end();) {
    const amqp10::Value section = sections.next();
    if (sections.failed()) broken("frames-are-whole", "gets a malformed message");
    const std::uint64_t code = section.descriptor_code().value_or(0);
    if (code == kCodeAnnotations) message.annotations = section;
    if (code == kCodeProperties) message.properties = section;
    if (code == kCodeData || code == kCodeValue) message.body = section;
    if (code != kCodeHeader) continue;
    amqp10::Reader header = section.items();
    header.skip(4);
    message.delivery_count = next_uint(header);
  }
  on_transfer(message);
}

void Amqp10Client::take_disposition(amqp10::Reader fields) {
  fields.skip(1);
  const std::uint32_t first = next_uint(fields), last = std::max(first, next_uint(fields));
  fields.skip(1);
  const auto outcome = static_cast<Outcome>(fields.next().descriptor_code().value_or(0));
  for (std::uint32_t id = first; id <= last; ++id) on_outcome(id, outcome);
}

}  // namespace warren::simulation
