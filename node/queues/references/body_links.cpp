#include "node/queues/references/body_links.h"

#include <algorithm>
#include <vector>

namespace warren::references {

namespace {

constexpr Millis kWaitingStepMs = 5, kIdleStepMs = 1'000;
/// Frames of this size are passed on in one turn.
constexpr std::size_t kPassedBytesPerTurn = 2 << 20;
constexpr std::size_t kWindowBytesMin = 1 << 20;

/// Counts the frames of the metadata group, which have no bodies.
class MetadataLane final : public replica::Transport {
 public:
  MetadataLane(Transport& network, LinkCounts& counts) : network_(network), counts_(counts) {}

  void send(raft::NodeId to, std::string frame) override {
    send_ordered(to, Rope(std::move(frame)), {});
  }
  void send_rope(raft::NodeId to, Rope frame) override { send_ordered(to, std::move(frame), {}); }
  void send_ordered(raft::NodeId to, Rope frame, const replica::FrameOrder& order) override {
    counts_.sent(Purpose::metadata) += frame.size();
    network_.send_ordered(to, std::move(frame), order);
  }
  void send_ahead(raft::NodeId to, std::string frame) override {
    counts_.sent(Purpose::metadata) += frame.size();
    network_.send_ahead(to, std::move(frame));
  }
  std::size_t unsent_bytes(raft::NodeId to) const override { return network_.unsent_bytes(to); }

 private:
  Transport& network_;
  LinkCounts& counts_;
};

}  // namespace

class BodyLinks::Lane final : public BodyTransport {
 public:
  Lane(BodyLinks& all, Transport& network, Purpose purpose)
      : all_(all),
        network_(network),
        purpose_(purpose),
        metadata_(network.for_metadata(), all.counts_) {}

  void send(raft::NodeId to, std::string frame) override {
    all_.counts_.sent(purpose_) += frame.size();
    network_.send(to, std::move(frame));
  }
  void send_rope(raft::NodeId to, Rope frame) override {
    send_records(to, std::move(frame), {}, 0);
  }
  void send_ordered(raft::NodeId to, Rope frame, const replica::FrameOrder& order) override {
    FramePacker::Packed packed = all_.pack(to, std::move(frame), {});
    all_.counts_.sent(purpose_) += packed.frame.size();
    network_.send_ordered(to, std::move(packed.frame), order);
  }
  void send_records(raft::NodeId to, Rope frame, std::span<const DeliveredRecord> delivered,
                    std::size_t delivered_bytes) override {
    FramePacker::Packed packed = all_.pack(to, std::move(frame), delivered);
    delivered_bytes -= std::min(delivered_bytes, packed.saved_delivered_bytes);
    delivered_bytes = std::min(delivered_bytes, packed.frame.size());
    all_.counts_.sent(Purpose::delivery) += delivered_bytes;
    all_.counts_.sent(purpose_) += packed.frame.size() - delivered_bytes;
    network_.send_rope(to, std::move(packed.frame));
  }
  void send_ahead(raft::NodeId to, std::string frame) override {
    all_.counts_.sent(Purpose::heartbeats) += frame.size();
    network_.send_ahead(to, std::move(frame));
  }
  void drop_unsent(raft::NodeId to) override {
    all_.window_.forget_holder(to);
    network_.drop_unsent(to);
  }
  replica::GroupSet bulk_groups(raft::NodeId to) const override { return network_.bulk_groups(to); }
  Transport& for_metadata() override { return metadata_; }
  std::size_t unsent_bytes(raft::NodeId to) const override { return network_.unsent_bytes(to); }

 private:
  BodyLinks& all_;
  Transport& network_;
  const Purpose purpose_;
  MetadataLane metadata_;
};

BodyLinks::BodyLinks(Links links)
    : links_(std::move(links)),
      packer_(window_, {links_.self.value, links_.incarnation, 0}),
      replication_(std::make_unique<Lane>(*this, links_.replication, Purpose::replication)),
      pipes_(std::make_unique<Lane>(*this, links_.pipes, Purpose::forwarding)) {}

BodyLinks::~BodyLinks() = default;

replica::Transport& BodyLinks::replication() const { return *replication_; }

BodyTransport& BodyLinks::pipes() const { return *pipes_; }

void BodyLinks::set_memory_share(std::size_t bytes) {
  window_.set_limit(std::clamp(bytes / 4, kWindowBytesMin, kWindowBytesMax));
}

std::size_t BodyLinks::memory_bytes() const {
  std::size_t bytes = window_.bytes() + (copies_ ? copies_->bytes() : 0);
  for (const auto& [from, frames] : held_) bytes += frames.bytes();
  return bytes;
}

// ---- sending ------------------------------------------------------------------------------------

FramePacker::Packed BodyLinks::pack(raft::NodeId to, Rope frame,
                                    std::span<const DeliveredRecord> delivered) {
  if (frame.size() < kBodyBytesMin) return {std::move(frame)};
  const Millis now = links_.loop.steady_ms();
  // Trimming first lets the newest frame stay, even if it is larger than the window.
  window_.trim(now);
  FramePacker::Packed packed = packer_.pack(to, std::move(frame), delivered, copies_.get(), now);
  counts_.saved_bytes += packed.saved_bytes;
  if (!window_.empty()) advance_after(kIdleStepMs);
  return packed;
}

void BodyLinks::on_request(raft::NodeId peer, std::string_view frame) {
  const auto request = decode_request(frame);
  if (!request) return void(++counts_.lost_frames);
  packer_.on_miss(peer, request->form, links_.loop.steady_ms());
  replica::Transport& network =
      request->traffic == Traffic::pipes ? links_.pipes : links_.replication;
  for (const BodyName& name : request->names) {
    Rope answer(encode_answer_head(name));
    if (const BodyWindow::Body* body = window_.find(name))
      answer.share(body->bytes, body->frame->owner);
    counts_.sent(Purpose::missing_bodies) += answer.size();
    network.send_rope(peer, std::move(answer));
  }
}

// ---- receiving ----------------------------------------------------------------------------------

void BodyLinks::on_frame(raft::NodeId peer, Traffic traffic,
                         const std::shared_ptr<std::string>& frame) {
  const auto kind = kind_of(*frame);
  if (kind == FrameKind::request) return on_request(peer, *frame);
  if (kind == FrameKind::answer) return on_answer(peer, frame);
  if (!kind && !held_.contains({peer, traffic})) {
    links_.on_frame(peer, traffic, frame);
    // The frame may have committed an entry for which another one waits.
    if (!held_.empty() && traffic == Traffic::replication) advance_after(0);
    return;
  }
  const auto mentions = kind ? open_envelope(*frame) : std::vector<Mention>();
  if (!mentions) return void(++counts_.lost_frames);
  const Millis now = links_.loop.steady_ms();
  window_.trim(now);
  HeldFrames& held = held_.try_emplace({peer, traffic}, links_.self, peer).first->second;
  held.add(frame, *mentions, {window_, copies_.get()}, now);
  kind ? advance() : advance_after(0);
}

void BodyLinks::on_answer(raft::NodeId peer, const HeldFrames::Frame& frame) {
  const auto answer = decode_answer(*frame);
  if (!answer) return void(++counts_.lost_frames);
  for (auto& [from, frames] : held_)
    if (from.first == peer) frames.on_answer(*answer, frame);
  advance_after(0);
}

void BodyLinks::on_peer_down(raft::NodeId peer) {
  window_.forget_holder(peer);
  std::erase_if(held_, [peer](const auto& item) { return item.first.first == peer; });
}

/// The user of a frame may send, or report a peer as down, so no reference outlives its call.
bool BodyLinks::advance(raft::NodeId peer, Traffic traffic, std::size_t& budget) {
  const Millis now = links_.loop.steady_ms();
  bool is_resolved = false;
  for (auto at = held_.find({peer, traffic}); at != held_.end(); at = held_.find({peer, traffic})) {
    if (budget == 0) return false;
    HeldFrames& frames = at->second;
    const bool must_shrink = is_resolved && frames.bytes() > window_.limit() + 2 * kBodyBytesMax;
    auto next = frames.take_next(now, must_shrink);
    if (!next && !std::exchange(is_resolved, true)) {
      frames.resolve({window_, copies_.get()});
      copies_used_ms_ = now;
      continue;
    }
    if (!next) {
      for (BodyRequest& request : frames.take_requests(now)) {
        request.traffic = traffic;
        std::string bytes = encode_request(request);
        counts_.sent(Purpose::missing_bodies) += bytes.size();
        links_.replication.send_ahead(peer, std::move(bytes));
      }
      return true;
    }
    is_resolved = false;
    // A pipe would ignore the frames behind a lost one.
    if (frames.empty() || (!next->frame && traffic == Traffic::pipes)) held_.erase(at);
    if (!next->frame) ++counts_.lost_frames;
    budget -= std::min(budget, std::max(next->frame ? next->frame->size() : 0, kBodyBytesMin));
    links_.on_frame(peer, traffic, std::move(next->frame));
  }
  return true;
}

void BodyLinks::advance() {
  std::vector<std::pair<raft::NodeId, Traffic>> waiting;
  waiting.reserve(held_.size());
  for (const auto& [from, frames] : held_) waiting.push_back(from);
  bool has_more = false;
  for (const auto& [peer, traffic] : waiting) {
    std::size_t budget = kPassedBytesPerTurn;
    has_more |= !advance(peer, traffic, budget);
  }
  if (copies_) {
    const bool is_idle = links_.loop.steady_ms() - copies_used_ms_ >= kIdleStepMs;
    if (!has_more) copies_->trim(is_idle ? 0 : window_.limit() / 8);
    copies_->load([this] { advance(); });
  }
  if (!held_.empty()) return advance_after(has_more ? 0 : kWaitingStepMs);
  if (memory_bytes() != 0) advance_after(kIdleStepMs);
}

void BodyLinks::advance_after(Millis delay) {
  const Millis due = std::max<Millis>(1, links_.loop.steady_ms() + delay);
  if (timer_due_ms_ != 0 && timer_due_ms_ <= due) return;
  timer_due_ms_ = due;
  auto work = [this, due, life = std::weak_ptr(life_)] {
    if (life.expired() || timer_due_ms_ != due) return;
    timer_due_ms_ = 0;
    if (window_.trim(links_.loop.steady_ms())) advance_after(1);
    advance();
  };
  delay == 0 ? links_.loop.defer(std::move(work)) : links_.loop.after(delay, std::move(work));
}

}  // namespace warren::references
