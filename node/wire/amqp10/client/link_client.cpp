#include "node/wire/amqp10/client/link_client.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace warren::amqp10 {

namespace {

constexpr std::string_view kClientSaslHeader("AMQP\3\1\0\0", 8),
    kClientPlainHeader("AMQP\0\1\0\0", 8);

/// Returns the condition and description of an error, or `otherwise` if there is none.
std::string described_error(const Value& error, const char* otherwise) {
  constexpr std::size_t kTextMax = 500;
  Reader fields = error.items();
  const auto condition = fields.next().as_text(), description = fields.next().as_text();
  if (!condition || condition->empty()) return otherwise;
  std::string text(condition->substr(0, kTextMax));
  if (description) text.append(" - ").append(description->substr(0, kTextMax));
  return text;
}

}  // namespace

LinkClient::LinkClient(Handler& handler, Options options, std::string& out, Millis now)
    : handler_(handler),
      options_(std::move(options)),
      out_(out),
      state_(options_.mechanism.empty() ? State::opening : State::sasl),
      timers_{now, now, now, now} {
  send_header();
}

// ---- frames -------------------------------------------------------------------------------------

std::size_t LinkClient::begin_frame(Code code) {
  const std::size_t at = out_.size();
  out_.append(code >= kMechanismsCode ? "\0\0\0\0\2\1\0\0" : "\0\0\0\0\2\0\0\0", kFrameFront);
  return at;
}

void LinkClient::end_frame(std::size_t at, std::string_view payload) {
  out_ += payload;
  store_be(out_.data() + at, static_cast<std::uint32_t>(out_.size() - at));
  timers_.sent_at = timers_.now;
}

void LinkClient::on_bytes(std::string_view bytes, Millis now) {
  timers_.now = timers_.received_at = now;
  const bool continues = !kept_.empty();
  if (continues) bytes = kept_.append(bytes);
  while (bytes.size() >= kFrameFront && state_ != State::over) {
    const std::size_t taken = take_frame(bytes);
    if (taken == 0) break;
    bytes.remove_prefix(taken);
  }
  if (state_ == State::over) bytes = {};
  if (continues)
    kept_.erase(0, kept_.size() - bytes.size());
  else
    kept_.assign(bytes);
}

std::size_t LinkClient::take_frame(std::string_view bytes) {
  if (std::exchange(header_due_, false)) {
    const bool has_sasl = bytes.starts_with(kClientSaslHeader);
    if (state_ == State::sasl ? !has_sasl : !bytes.starts_with(kClientPlainHeader))
      fail(has_sasl ? "the broker requires SASL" : "the peer does not speak AMQP 1.0 in this form");
    return kFrameFront;
  }
  const std::size_t size = load_be<std::uint32_t>(bytes.data());
  const std::size_t body_at = std::size_t{static_cast<std::uint8_t>(bytes[4])} * 4;
  if (size > kOwnFrameMax || body_at < kFrameFront || body_at > size) {
    fail("the broker sent a frame with a wrong size");
    return 0;
  }
  if (bytes.size() < size) return 0;
  if (body_at == size) return size;
  Reader body(bytes.substr(body_at, size - body_at));
  const Value performative = body.next();
  const auto code = performative.descriptor_code();
  if (code && performative.type() == Type::list && performative.well_formed())
    on_performative(*code, performative.items(), body.rest());
  else
    fail("the broker sent a malformed frame");
  return size;
}

void LinkClient::on_performative(std::uint64_t code, Reader fields, std::string_view payload) {
  if (state_ == State::sasl) {
    if (code == kMechanismsCode) return on_mechanisms(fields);
    if (code == kSaslOutcomeCode) return on_sasl_outcome(fields);
  } else if (code >= kDetachCode && code <= kCloseCode) {
    return on_ended(code, fields);
  } else if (state_ >= State::ending) {
    return;
  } else if (state_ == State::opening) {
    if (code == kOpenCode) return on_open(fields);
  } else if (state_ == State::beginning) {
    if (code == kBeginCode) return on_begin(fields);
  } else if (code == kFlowCode) {
    return on_flow(fields);
  } else if (state_ == State::attaching) {
    if (code == kAttachCode) return on_attach(fields);
  } else if (state_ != State::begun) {
    if (code == kTransferCode && !options_.sends) return on_transfer(fields, payload);
    if (code == kDispositionCode) return on_disposition(fields);
  }
  fail("the broker sent performative " + std::to_string(code) + " out of turn");
}

// ---- opening ------------------------------------------------------------------------------------

void LinkClient::send_header() {
  header_due_ = true;
  out_ += state_ == State::sasl ? kClientSaslHeader : kClientPlainHeader;
  if (state_ == State::sasl) return;
  frame(kOpenCode, [this](Writer& w) {
    w.string(options_.container).string(options_.hostname).uint(kOwnFrameMax).null();
    if (options_.idle_ms != 0) w.uint(options_.idle_ms / 2);  // as the standard advises
  });
}

void LinkClient::on_mechanisms(Reader fields) {
  if (!fields.next().contains_text(options_.mechanism))
    return fail("the broker takes no login by " + options_.mechanism);
  std::string response;
  if (options_.mechanism == "PLAIN") response = '\0' + options_.user + '\0' + options_.password;
  frame(kSaslInitCode, [&](Writer& w) { w.symbol(options_.mechanism).binary(response); });
}

void LinkClient::on_sasl_outcome(Reader fields) {
  if (fields.next().as_unsigned() != 0U)
    return fail("ACCESS_REFUSED - the broker refused the login by " + options_.mechanism);
  await(State::opening);
  send_header();
}

void LinkClient::on_open(Reader fields) {
  fields.skip(2);
  frame_max_ = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      fields.next().as_unsigned().value_or(kOwnFrameMax), frame_max_, kOwnFrameMax));
  fields.skip(1);
  timers_.broker_idle_ms = static_cast<std::uint32_t>(fields.next().as_unsigned().value_or(0));
  await(State::beginning);
  frame(kBeginCode, [](Writer& w) { w.null().uint(0).uint(kOwnWindow).uint(kOwnWindow); });
}

void LinkClient::on_begin(Reader fields) {
  fields.skip(1);
  next_incoming_ = static_cast<std::uint32_t>(fields.next().as_unsigned().value_or(0));
  broker_window_ = static_cast<std::uint32_t>(fields.next().as_unsigned().value_or(0));
  state_ = State::begun;
  timers_.asked = false;
  handler_.on_session();
}

void LinkClient::attach() {
  if (state_ != State::begun) return;
  await(State::attaching);
  frame(kAttachCode, [this](Writer& w) {
    // A broker that declares the queue of an address makes it durable if the terminus is.
    constexpr std::uint32_t kDurableWithState = 2;
    w.string(options_.container + (options_.sends ? " sender" : " receiver")).uint(0);
    w.boolean(!options_.sends).ubyte(options_.settled ? 1 : 0).ubyte(0);
    for (const Code end : {kSourceCode, kTargetCode}) {
      const auto terminus = w.described(std::uint64_t{end}).begin_list();
      if (options_.sends == (end == kTargetCode))
        w.string(options_.address).uint(kDurableWithState);
      w.end_fields(terminus);
    }
    if (options_.sends) w.null().null().uint(0);
  });
}

void LinkClient::on_attach(Reader fields) {
  fields.skip(5);
  const Value source = fields.next(), target = fields.next();
  if ((options_.sends ? target : source).is_null()) return;  // a detach with the reason follows
  fields.skip(2);
  const Value count = fields.next();
  if (!options_.sends)
    delivery_count_ = static_cast<std::uint32_t>(count.as_unsigned().value_or(0));
  broker_message_max_ = fields.next().as_unsigned().value_or(0);
  state_ = State::attached;
  timers_.asked = false;
  handler_.on_attached();
}

// ---- time and the end ---------------------------------------------------------------------------

void LinkClient::await(State state) {
  state_ = state;
  timers_.asked = true;
  timers_.asked_at = timers_.now;
}

void LinkClient::on_tick(Millis now, bool reading) {
  timers_.now = now;
  if (state_ == State::over) return;
  if (!reading) timers_.received_at = now;
  if (timers_.asked && now - timers_.asked_at > options_.answer_ms)
    return fail("the broker gave no answer within " + std::to_string(options_.answer_ms / 1000) +
                " s");
  if (state_ < State::begun || state_ == State::closing) return;
  if (options_.idle_ms != 0 && now - timers_.received_at > options_.idle_ms)
    return fail("the broker missed its heartbeats");
  if (timers_.broker_idle_ms != 0 && now - timers_.sent_at >= timers_.broker_idle_ms / 3)
    end_frame(begin_frame(kOpenCode), {});  // an empty frame
}

void LinkClient::close() {
  if (state_ < State::begun || state_ >= State::flushing) return;
  state_ = State::flushing;
  send_waiting();
}

void LinkClient::on_ended(std::uint64_t code, Reader fields) {
  if (code == kDetachCode) fields.skip(2);
  const Value error = fields.next();
  if (error.is_null() && state_ >= State::ending) {
    if (code == kCloseCode) {
      state_ = State::over;
      return handler_.on_end({});
    }
    if (code == kDetachCode || state_ == State::closing) return;
    await(State::closing);
    return frame(kCloseCode, [](Writer&) {});
  }
  if (state_ != State::closing) frame(kCloseCode, [](Writer&) {});
  fail(described_error(error, code == kDetachCode ? "the broker detached the link"
                                                  : "the broker closed the connection"));
}

/// Some brokers reject a message that is too large, and keep the link. No retry can succeed, so the
/// client ends with the reason.
void LinkClient::on_rejected(const Value& error) {
  if (error.items().next().as_text() == "amqp:link:message-size-exceeded")
    fail(described_error(error, ""));
}

void LinkClient::fail(const std::string& why) {
  if (std::exchange(state_, State::over) != State::over) handler_.on_end(why);
}

}  // namespace warren::amqp10
