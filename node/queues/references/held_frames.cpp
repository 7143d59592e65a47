#include "node/queues/references/held_frames.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/crc32c.h"

namespace warren::references {

namespace {

/// Bodies are looked for this far ahead, which bounds the work of a call and the entries read.
constexpr std::size_t kLookAheadBytes = 2 << 20;
/// A large frame gets more time, as if the network moved this much in a millisecond.
constexpr std::size_t kBytesPerMs = 64 << 10;

}  // namespace

void HeldFrames::note_holders(BodyWindow::Body& body, const Mention& mention) const {
  body.add_holder(peer_);
  for (const raft::NodeId holder : mention.holders)
    if (holder != self_) body.add_holder(holder);
}

void HeldFrames::add(Frame frame, const std::vector<Mention>& mentions, const Sources& sources,
                     Millis now) {
  if (frames_.empty()) first_since_ms_ = now;
  Held& held = frames_.emplace_back(Held{std::move(frame), {}, 0});
  held.restored_bytes = held.frame->size();
  bytes_ += held.frame->size();
  BodyWindow::FrameRef kept;
  for (const Mention& mention : mentions) {
    if (mention.form != Mention::Form::bytes) {
      held.gaps.push_back({mention});
      held.restored_bytes += mention.size;
      continue;
    }
    BodyWindow::Body* body = sources.window.find(mention.name);
    if (body == nullptr) {
      if (!kept) kept = sources.window.keep(held.frame, held.frame->capacity());
      const auto bytes = std::string_view(*held.frame).substr(mention.offset, mention.size);
      body = &sources.window.add(mention.name, mention.checksum, bytes, kept, now);
    }
    note_holders(*body, mention);
  }
}

void HeldFrames::fill(Gap& gap, raft::Slice body) {
  gap.body = std::move(body);
  gap.state = State::found;
  bytes_ += gap.mention.size;
}

void HeldFrames::look_for(Gap& gap, const Sources& sources) {
  using Copy = LocalCopies::Found::State;
  const Mention& mention = gap.mention;
  if (BodyWindow::Body* body = sources.window.find(mention.name);
      body != nullptr && body->bytes.size() == mention.size && body->checksum == mention.checksum) {
    note_holders(*body, mention);
    return fill(gap, {body->frame->owner, body->bytes});
  }
  if (gap.state != State::awaited) return;
  LocalCopies::Found copy;
  if (mention.place.entry != 0 && sources.copies != nullptr)
    copy = sources.copies->find(mention.place, mention.size);
  if (copy.state == Copy::reading || copy.state == Copy::behind) return;
  if (copy.state == Copy::found && crc32c(0, copy.body.bytes) == mention.checksum)
    return fill(gap, std::move(copy.body));
  if (mention.form == Mention::Form::name && copy.state == Copy::absent) return;
  gap.state = State::absent;
  has_absent_ = true;
}

template <class Visit>
void HeldFrames::each_near_gap(const Visit& visit) {
  std::size_t bytes = 0;
  for (auto held = frames_.begin(); held != frames_.end() && bytes < kLookAheadBytes; ++held) {
    bytes += std::max(held->restored_bytes, kBodyBytesMin);
    for (Gap& gap : held->gaps)
      if (gap.state != State::found) visit(gap);
  }
}

void HeldFrames::resolve(const Sources& sources) {
  each_near_gap([&](Gap& gap) { look_for(gap, sources); });
}

void HeldFrames::on_answer(const BodyAnswer& answer, const Frame& frame) {
  each_near_gap([&](Gap& gap) {
    if (gap.state != State::requested || gap.mention.name != answer.name) return;
    if (answer.body.size() == gap.mention.size)
      fill(gap, {frame, answer.body});
    else
      gap.state = State::gone;
  });
}

HeldFrames::Frame HeldFrames::restore(const Held& held) {
  if (held.gaps.empty()) return held.frame;
  std::string whole;
  whole.reserve(held.restored_bytes);
  std::size_t taken = 0;
  for (const Gap& gap : held.gaps) {
    whole.append(*held.frame, taken, gap.mention.offset - taken).append(gap.body.bytes);
    taken = gap.mention.offset;
  }
  whole.append(*held.frame, taken);
  return std::make_shared<const std::string>(std::move(whole));
}

std::optional<HeldFrames::Next> HeldFrames::take_next(Millis now, bool must_shrink) {
  if (frames_.empty()) return std::nullopt;
  const Held& first = frames_.front();
  const Millis longest = kAnswerMs + static_cast<Millis>(first.restored_bytes / kBytesPerMs);
  bool is_whole = true, is_lost = must_shrink;
  std::size_t bytes = first.frame->size();
  for (const Gap& gap : first.gaps) {
    is_whole &= gap.state == State::found;
    is_lost |= gap.state == State::gone ||
               (gap.state == State::requested && now - gap.requested_ms >= longest);
    bytes += gap.body.size();
  }
  if (!is_whole && !is_lost) return std::nullopt;
  Next next{is_whole ? restore(first) : nullptr};
  bytes_ -= bytes;
  frames_.pop_front();
  first_since_ms_ = now;
  return next;
}

/// When the first frame has waited in vain, the bodies of the frames behind it are requested too.
std::vector<BodyRequest> HeldFrames::take_requests(Millis now) {
  if (frames_.empty()) return {};
  const Millis patience =
      kPatienceMs + static_cast<Millis>(frames_.front().restored_bytes / kBytesPerMs);
  const bool is_late = now - first_since_ms_ >= patience;
  if (!std::exchange(has_absent_, false) && !is_late) return {};
  std::array<std::set<BodyName>, 2> names;
  each_near_gap([&](Gap& gap) {
    if (gap.state != State::absent && !(is_late && gap.state == State::awaited)) return;
    gap.state = State::requested;
    gap.requested_ms = now;
    names.at(gap.mention.form == Mention::Form::place ? 1 : 0).insert(gap.mention.name);
  });
  std::vector<BodyRequest> requests;
  for (const Mention::Form form : {Mention::Form::name, Mention::Form::place})
    if (const auto& some = names.at(form == Mention::Form::place ? 1 : 0); !some.empty())
      requests.push_back({.form = form, .names = {some.begin(), some.end()}});
  return requests;
}

}  // namespace warren::references
