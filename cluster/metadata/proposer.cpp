#include "cluster/metadata/proposer.h"

#include "base/bytes.h"
#include "cluster/raft/mutant.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <limits>

namespace warren::metadata {

namespace {

constexpr std::uint8_t kFrameVersion = 1;
constexpr Millis kExpireEvery = 250;
/// The time in which a change that this node's clock has made look late is repeated without a caller.
constexpr Millis kClockRepetitionMs = 1'000;

/// The other commands remove or replace something. A change of a client's state names the revision that it expects,
/// which also guards the DeleteQueues behind it.
bool is_harmless_if_late(const Command& command) {
  return std::holds_alternative<DeclareQueue>(command) || std::holds_alternative<DeclareExchange>(command) ||
         std::holds_alternative<Bind>(command) || std::holds_alternative<ChangeClientState>(command) ||
         std::holds_alternative<DeleteQueues>(command);
}

}  // namespace

// ---- the origin ---------------------------------------------------------------------------------

void Proposer::submit(const std::vector<Command>& commands, ProposeDone done, Deadline deadline,
                      const Requester& requester) {
  Part part;
  part.commands = commands.size();
  part.done = std::move(done);
  const bool full = waiting_.size() >= options_.waiting_parts || waiting_bytes_ >= options_.waiting_bytes;
  if (full && deadline == Deadline::normal)
    return answer(part, make_error(Errc::exhausted, "too many metadata changes are waiting on this node"));
  part.number = next_number_++;
  EncodedPart encoded = encode_part(part.number, commands);
  part.bytes = std::move(encoded.bytes);
  part.declares = encoded.declares;
  if (deadline == Deadline::normal) part.deadline = link_.steady_ms() + options_.timeout_ms;
  part.requester = requester;
  part.submitted_at = link_.steady_ms();
  part.valid_until = part.submitted_at + part.validity.ms();
  part.harms_if_late = requester.may_go() && !std::ranges::all_of(commands, is_harmless_if_late);
  waiting_bytes_ += part.bytes.size();
  waiting_.push_back(std::move(part));
  link_.want_flush();
}

void Proposer::flush() {
  if (std::exchange(send_again_, false) && can_send())
    for (SentBatch& batch : sent_) send(batch);
  while (can_send() && !waiting_.empty() && sent_.size() < options_.in_flight) {
    SentBatch batch{next_sequence_++, {}, term_};
    std::size_t bytes = 0;
    while (!waiting_.empty() && batch.parts.size() < options_.batch_parts) {
      Part& part = waiting_.front();
      if (bytes > 0 && bytes + part.bytes.size() > options_.batch_bytes) break;
      bytes += part.bytes.size();
      waiting_bytes_ -= part.bytes.size();
      batch.parts.push_back(std::move(part));
      waiting_.pop_front();
    }
    sent_.push_back(std::move(batch));
    send(sent_.back());
  }
}

void Proposer::send(SentBatch& batch) {
  last_sent_ms_ = link_.steady_ms();
  BatchHead head;
  head.origin = options_.self.value;
  head.incarnation = options_.incarnation;
  head.sequence = batch.sequence;
  // What a caller was told had failed is left out, so that it rather does not happen late.
  std::vector<const Part*> included;
  for (Part& part : batch.parts) {
    const Millis valid_for = part.valid_until - last_sent_ms_;
    if (!part.done || (valid_for <= 0 && (part.harms_if_late || part.requester.has_gone()))) continue;
    included.push_back(&part);
    head.declares += part.declares;
    if (!part.harms_if_late) continue;
    part.prompt_until = std::exchange(part.valid_until, last_sent_ms_);
    const Millis deadline = leader_wall_ms() + valid_for;
    if (head.stamp_ms == 0 || deadline < head.stamp_ms) head.stamp_ms = deadline;
  }
  std::string bytes;
  if (!leading_) {
    bytes += static_cast<char>(kFrameVersion);
    bytes += static_cast<char>(Kind::forward);
  }
  bytes += encode_head(head);
  for (const Part* part : included) bytes += part->bytes;
  if (leading_)
    take(options_.self, head, std::move(bytes));
  else
    link_.send(leader_, std::move(bytes));
}

/// This node's own clock counts unless the leader's is known to be ahead of it.
Millis Proposer::leader_wall_ms() const {
  const Millis own = link_.wall_ms();
  return leader_clock_ && !leading_ ? std::max(own, link_.steady_ms() + *leader_clock_) : own;
}

/// Whether the part reached the leader in time, and was refused because this node's clock is behind.
bool Proposer::was_refused_for_clock(const Part& part) const {
  return part.was_refused_promptly && leader_wall_ms() > link_.wall_ms() &&
         link_.steady_ms() - part.submitted_at < kClockRepetitionMs;
}

void Proposer::on_decided(const BatchHead& head, std::vector<PartResults> results) {
  const std::uint64_t sequence = head.sequence;
  if (sequence == 0) return;
  on_skipped_to(sequence - 1);
  if (sent_.empty() || sent_.front().sequence != sequence) return;
  SentBatch batch = std::move(sent_.front());
  sent_.pop_front();
  last_sent_ms_ = link_.steady_ms();  // the way works
  patience_ms_ = options_.resend_ms;
  if (batch.term == term_) leader_clock_ = head.stamp_ms - last_sent_ms_;
  // The time that a change spends behind others of this node does not count while those succeed.
  const auto renew = [deadline = last_sent_ms_ + options_.timeout_ms](Part& part) {
    if (part.deadline != 0) part.deadline = deadline;
  };
  std::ranges::for_each(waiting_, renew);
  std::ranges::for_each(batch.parts, renew);
  for (SentBatch& later : sent_) std::ranges::for_each(later.parts, renew);
  link_.want_flush();
  // A part that the batch lacks has certainly not acted. This node now knows all earlier changes, and so does its requester.
  std::vector<Part> again;
  for (Part& part : batch.parts) {
    if (!part.done) continue;
    const auto found = std::find_if(results.begin(), results.end(),
                                    [&](const PartResults& r) { return r.number == part.number; });
    if (found != results.end())
      std::exchange(part.done, nullptr)(std::move(found->results));
    else if (!part.requester.may_go())
      answer(part, timed_out(true));
    else if (part.requester.has_gone() && !was_refused_for_clock(part))
      answer(part, make_error(Errc::cancelled, "the change was delayed and its caller has gone; nothing was changed"));
    else
      again.push_back(std::move(part));
  }
  submit_again(std::move(again));
}

void Proposer::submit_again(std::vector<Part> parts) {
  if (parts.empty()) return;
  for (Part& part : parts) {
    waiting_bytes_ += part.bytes.size();
    part.validity.extend();
    part.prompt_until = 0;
    part.was_refused_promptly = false;
    part.valid_until = link_.steady_ms() + part.validity.ms();
  }
  waiting_.insert(waiting_.begin(), std::make_move_iterator(parts.begin()), std::make_move_iterator(parts.end()));
  link_.want_flush();
}

void Proposer::on_skipped_to(std::uint64_t sequence) {
  std::vector<Part> again;
  while (!sent_.empty() && sent_.front().sequence <= sequence) {
    SentBatch batch = std::move(sent_.front());
    sent_.pop_front();
    for (Part& part : batch.parts) {
      if (part.done && part.deadline == 0 && !WARREN_MUTANT(38))
        again.push_back(std::move(part));
      else
        answer(part, make_error(Errc::unavailable,
                                "the change was decided while this node was behind; its outcome is unknown"));
    }
  }
  submit_again(std::move(again));
}

void Proposer::on_leadership(const replica::Leadership& now) {
  const bool led = leading_;
  leading_ = now.effective && now.leader == options_.self;
  if (now.term != term_ || leading_ != led) {
    accepted_.clear();
    next_uid_ = 0;
    leader_clock_.reset();
  }
  term_ = now.term;
  leader_ = now.leader;
  if (WARREN_MUTANT(32) && !sent_.empty()) next_sequence_ = sent_.back().sequence;
  if (!can_send() || idle()) return;
  send_again_ = true;
  link_.want_flush();
}

void Proposer::on_peer_up(raft::NodeId peer) {
  if (peer != leader_ || sent_.empty()) return;
  send_again_ = true;
  link_.want_flush();
}

void Proposer::on_refused() {
  for (SentBatch& batch : sent_)
    for (Part& part : batch.parts) part.was_refused_promptly |= link_.steady_ms() < part.prompt_until;
  if (send_again_at_ == 0) send_again_at_ = link_.steady_ms() + options_.retry_ms;
}

void Proposer::tick() {
  const Millis now = link_.steady_ms();
  if (now >= expire_at_) {
    expire_at_ = now + kExpireEvery;
    expire(now);
  }
  if (sent_.empty()) send_again_at_ = 0;
  const bool refused = send_again_at_ != 0 && now >= send_again_at_;
  const bool silent = !leading_ && !sent_.empty() && now - last_sent_ms_ >= patience_ms_;
  if (!refused && !silent) return;
  // A slow way would be filled with the same batches.
  if (silent) patience_ms_ = std::min(2 * patience_ms_, 8 * options_.resend_ms);
  send_again_at_ = 0;
  send_again_ = true;
  link_.want_flush();
}

void Proposer::give_up() { expire(std::numeric_limits<Millis>::max(), false); }

void Proposer::expire(Millis now, bool waited) {
  const auto over = [now](const Part& part) { return part.deadline != 0 && now >= part.deadline; };
  std::vector<Part> unsent;
  std::erase_if(waiting_, [&](Part& part) {
    if (!over(part)) return false;
    waiting_bytes_ -= part.bytes.size();
    unsent.push_back(std::move(part));
    return true;
  });
  std::vector<ProposeDone> sent;
  std::vector<std::size_t> commands;
  for (SentBatch& batch : sent_)
    for (Part& part : batch.parts)
      if (part.done && over(part)) {
        sent.push_back(std::exchange(part.done, nullptr));
        commands.push_back(part.commands);
      }
  for (Part& part : unsent) answer(part, timed_out(false, waited));
  for (std::size_t i = 0; i < sent.size(); ++i)
    sent[i](std::vector<Result<void>>(commands[i], timed_out(!WARREN_MUTANT(35), waited)));
}

Error Proposer::timed_out(bool sent, bool waited) const {
  const std::string missing = link_.missing();
  return make_error(
      Errc::timeout,
      fmt::format("the cluster's metadata could not be changed{}: no majority of its disc nodes "
                  "agreed{}{}; {}",
                  waited ? fmt::format(" within {} ms", options_.timeout_ms) : "", missing.empty() ? "" : ", no answer from ", missing,
                  sent ? "whether the change was made is not known" : "nothing was changed"));
}

void Proposer::answer(Part& part, const Error& error) {
  if (auto done = std::exchange(part.done, nullptr))
    done(std::vector<Result<void>>(part.commands, error));
}

void Proposer::fail_all(const Error& error) {
  auto waiting = std::exchange(waiting_, {});
  auto sent = std::exchange(sent_, {});
  waiting_bytes_ = 0;
  for (SentBatch& batch : sent)
    for (Part& part : batch.parts) answer(part, error);
  for (Part& part : waiting) answer(part, error);
}

// ---- the leader ---------------------------------------------------------------------------------

void Proposer::take(raft::NodeId from, const BatchHead& head, std::string batch) {
  if (!leading_) return refuse(from, head.incarnation);
  const auto applied = link_.applied_sequence(head.origin, head.incarnation);
  if (!applied) return;  // from a life of that node that is over
  std::uint64_t next = *applied + 1;
  const auto known = accepted_.find(head.origin);
  if (known != accepted_.end() && known->second.incarnation == head.incarnation)
    next = std::max(next, known->second.sequence + 1);
  if (head.sequence < next && !WARREN_MUTANT(34)) return;  // sent again while it is on its way
  if (head.sequence > next) return refuse(from, head.incarnation);  // one before it was lost
  if (head.stamp_ms != 0 && link_.wall_ms() > head.stamp_ms) return refuse(from, head.incarnation);  // it comes too late
  append(from, head, std::move(batch));
}

void Proposer::append(raft::NodeId from, const BatchHead& head, std::string batch) {
  accepted_[head.origin] = {head.incarnation, head.sequence};
  next_uid_ = std::max(next_uid_, link_.next_uid());
  stamp_batch(batch, next_uid_, link_.wall_ms());
  if (!WARREN_MUTANT(36)) next_uid_ += head.declares;
  link_.append(term_, std::move(batch), [this, from, head, term = term_](const Error&) {
    if (term != term_) return;  // everybody sends again when they hear of the new leader
    const auto known = accepted_.find(head.origin);
    if (known != accepted_.end() && known->second.incarnation == head.incarnation)
      known->second.sequence = std::min(known->second.sequence, head.sequence - 1);
    refuse(from, head.incarnation);
  });
}

void Proposer::refuse(raft::NodeId to, std::uint64_t incarnation) {
  if (to == options_.self) return on_refused();
  std::string frame;
  ByteWriter out(frame);
  out.u8(kFrameVersion);
  out.u8(static_cast<std::uint8_t>(Kind::refusal));
  out.u64(incarnation);
  link_.send(to, std::move(frame));
}

void Proposer::on_frame(raft::NodeId from, std::string_view frame) {
  ByteReader in(frame);
  const std::uint8_t version = in.u8();
  const auto kind = static_cast<Kind>(in.u8());
  if (in.ok() && version == kFrameVersion && kind == Kind::refusal) {
    const std::uint64_t incarnation = in.u64();
    if (in.ok() && incarnation == options_.incarnation) on_refused();
    return;
  }
  if (in.ok() && version == kFrameVersion && kind == Kind::forward) {
    const std::string_view bytes = frame.substr(2);
    // Decoded whole before it may enter the log: what is in there, every member must be able to read.
    if (auto batch = decode_batch(bytes); batch && batch->head.origin == from.value)
      return take(from, batch->head, std::string(bytes));
  }
  ++refused_frames_;
}

}  // namespace warren::metadata
