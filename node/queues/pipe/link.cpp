#include "node/queues/pipe/link.h"

#include <algorithm>
#include <utility>

namespace warren::broker::pipe {

namespace {

constexpr unsigned kForgetAfter = 8;  // hellos without agreement
/// A frame that has begun to go cannot be overtaken. So they are short while others wait.
constexpr std::size_t kCrowdedBytes = 64U << 10;
constexpr std::size_t kWholeBytesMax = references::kBodyBytesMax + (256 << 10);
/// A delivery is copied if it would keep a block in memory that is this many times larger.
constexpr std::size_t kPinnedFactorMax = 4;

}  // namespace

/// Records that stay whole begin a message where a crowded link would begin a frame. The receiver then joins no frames.
void Link::prepare(std::size_t bytes) {
  if (bytes >= MessageAssembly::kLargeBytes || (pending_.size() + bytes > kCrowdedBytes && may_reference(bytes))) cut();
}

void Link::append_published(const BlockRef& block) {
  const std::string_view records = block->bytes();
  bool stays_whole = false;
  if (records.size() >= references::kBodyBytesMin && records.size() <= kWholeBytesMax)
    for (std::size_t at = 0; !stays_whole && at < records.size();) {
      const MessageView message(records.data() + at);
      stays_whole = may_reference(message.body_size());
      at += message.record_size();
    }
  if (stays_whole || records.size() >= MessageAssembly::kLargeBytes)
    pending_.add({records, block, stays_whole});
  else
    pending_.text().append(records);
}

void Link::append_delivered(metadata::QueueUid queue, const Delivery& delivery) {
  const std::string_view record = delivery.message.record();
  pending_.count_delivered(record.size());
  const bool stays_whole = may_reference(delivery.message.body_size()) && record.size() <= kWholeBytesMax;
  if (!stays_whole && record.size() < MessageAssembly::kLargeBytes) return void(pending_.text().append(record));
  const bool shares =
      delivery.block != nullptr && *delivery.block && (*delivery.block)->capacity() / kPinnedFactorMax <= record.size();
  BlockRef block = shares ? *delivery.block : Block::copy_of(record);
  const std::string_view bytes = shares ? record : block->bytes();
  pending_.add({bytes, std::move(block), stays_whole, true, {queue, delivery.log_entry, delivery.log_offset}});
}

void Link::cut() {
  if (pending_.empty()) return;
  ++cuts_;
  std::size_t most = options_.frame_bytes + options_.frame_bytes / 4;
  if (pending_.size() > kCrowdedBytes && transport_ != nullptr && transport_->unsent_bytes(peer_) > kCrowdedBytes)
    most = std::min(most, kCrowdedBytes);
  retained_ += pending_.size();
  pending_.take_frames(most, outbox_);
}

void Link::flush(Millis now) {
  cut();
  send_some();
  if (!agreed_ || received_ == told_) return;
  if (untold_bytes_ < options_.frame_bytes && now - told_at_ < options_.ack_ms) return;
  told_ = received_;
  told_at_ = now;
  untold_bytes_ = 0;
  transport_->send(peer_, encode_frame(frame_of(FrameKind::ack)));
}

void Link::send_some() {
  if (!agreed_ || !up_ || transport_ == nullptr) return;
  while (next_ < outbox_.size() && transport_->unsent_bytes(peer_) < options_.unsent_bytes) {
    Frame frame = frame_of(FrameKind::data);
    const OutgoingFrame& kept = outbox_[next_];
    frame.seq = first_seq_ + next_;
    frame.more = kept.more;
    Rope bytes(encode_frame(frame));  // the payload ends the frame
    bytes.append(kept.payload, 0, kept.payload.size());
    if (references::BodyTransport* bodies = body_transport())
      bodies->send_records(peer_, std::move(bytes), kept.delivered, kept.delivered_bytes);
    else
      transport_->send_rope(peer_, std::move(bytes));
    sent_seq_ = std::max(sent_seq_, frame.seq);
    ++next_;
    told_ = received_;
    untold_bytes_ = 0;
  }
}

void Link::hello(bool ask, Millis now) {
  if (transport_ == nullptr) return;
  Frame frame = frame_of(FrameKind::hello);
  frame.ask = ask;
  if (ask) asked_at_ = now;
  told_ = received_;
  transport_->send(peer_, encode_frame(frame));
}

// ---- inputs -----------------------------------------------------------------------------------------

void Link::on_up(Millis now) {
  up_ = true;
  agreed_ = false;
  hello(true, now);
}

void Link::on_down() {
  up_ = false;
  agreed_ = false;
}

void Link::on_node_down() {
  lose(Loss::node_down);
  known_ = {};
}

void Link::start_over(Millis now) {
  on_node_down();
  if (up_) hello(true, now);
}

void Link::tick(Millis now) {
  if (up_ && (!agreed_ || unanswered_ != 0) && now - asked_at_ >= options_.greeting_ms) {
    // Who never agrees is not who we think: take the next one at its word.
    if (!opened_ && ++unanswered_ % kForgetAfter == 0) known_ = {};
    hello(true, now);
  }
  flush(now);
}

void Link::on_frame(std::string_view bytes, Millis now) {
  if (bytes.empty()) {
    if (opened_) unanswered_ = 1;
    return hello(true, now);
  }
  const auto frame = decode_frame(bytes);
  if (!frame || frame->from.incarnation == 0) return;
  if (frame->kind == FrameKind::hello) return on_hello(*frame, now);
  if (frame->from != known_ || frame->about != me_) {
    // Of a session that one of us has ended: say how things stand.
    if (now - asked_at_ >= options_.greeting_ms) hello(true, now);
    return;
  }
  if (!confirmed(frame->received)) return start_over(now);
  if (frame->kind == FrameKind::data) on_data(*frame, now);
  send_some();
}

void Link::on_hello(const Frame& frame, Millis now) {
  bool changed = false;
  if (frame.from != known_) {
    // What the peer said before is old news, though it may arrive late.
    if (frame.from.incarnation < known_.incarnation) return;
    if (frame.from.incarnation == known_.incarnation && frame.from.session < known_.session) return;
    // A session that never opened has carried nothing: there is nothing to lose, and two sides that
    // begin anew at once would never agree if each of them did so again for the other.
    if (known_.incarnation != 0 && frame.from.incarnation != known_.incarnation)
      lose(Loss::restarted);
    else if (opened_)
      lose(Loss::started_over);
    known_ = frame.from;
    changed = true;
  }
  const bool agreed = frame.about == me_;
  if (agreed) {
    if (!confirmed(frame.received)) return start_over(now);
    next_ = 0;  // what this stream carried may have been lost with its other end
    agreed_ = true;
    if (!frame.ask || !opened_) unanswered_ = 0;
  }
  if (frame.ask || changed) hello(!agreed, now);
  if (!agreed) return;
  if (!opened_) {
    opened_ = true;
    user_.on_open();
  }
  flush(now);
}

void Link::on_data(const Frame& frame, Millis now) {
  if (frame.seq <= received_) return;  // sent again, and here already
  if (frame.seq != received_ + 1) {    // something before it was lost
    if (now - asked_at_ >= options_.greeting_ms / 4) hello(true, now);
    return;
  }
  ++received_;
  untold_bytes_ += frame.payload.size() + 64;
  if (!opened_) {  // the peer's answer is still on its way; it knows us
    opened_ = true;
    user_.on_open();
  }
  const std::uint64_t session = me_.session;
  if (!frame.more && assembly_.empty()) return user_.on_message({frame.payload});
  if (!assembly_.add(frame.payload, options_.message_bytes)) return start_over(now);
  if (frame.more) return;
  MessageAssembly whole = std::exchange(assembly_, {});
  if (session == me_.session) user_.on_message(whole.finish());
}

bool Link::confirmed(std::uint64_t received) {
  if (received > sent_seq_) return false;
  while (!outbox_.empty() && first_seq_ <= received) {
    retained_ -= outbox_.front().payload.size();
    outbox_.pop_front();
    ++first_seq_;
    if (next_ > 0) --next_;
  }
  return true;
}

void Link::lose(Loss loss) {
  // On a slow link the greetings of the next session would come when nobody waits for them.
  if (transport_ != nullptr) transport_->drop_unsent(peer_);
  pending_ = {};
  ++cuts_;
  outbox_.clear();
  assembly_ = {};
  first_seq_ = 1;
  next_ = retained_ = 0;
  sent_seq_ = 0;
  received_ = told_ = 0;
  untold_bytes_ = 0;
  agreed_ = opened_ = false;
  ++me_.session;
  user_.on_loss(loss);
}

}  // namespace warren::broker::pipe
