// A turn of the node: every group's writes in one batch, every peer's messages in one frame.
#include "cluster/raft/mutant.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/body_slots.h"
#include "cluster/replica/frame_filler.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/replica_node.h"
#include "cluster/replica/rollback_guard.h"

#include <algorithm>
#include <iterator>

namespace warren::replica {

using storage::GroupUid;

namespace {

Transport& transport_of(Transport& all, GroupUid group) {
  return group == kMetadataGroup ? all.for_metadata() : all;
}

/// The groups whose messages to one peer travel in bulk frames: those that send much now, and those
/// that still have such frames waiting. A frame that may name a shared body must not pass the frame
/// that brings the body.
GroupSet bulk_groups_of(std::span<const GroupMessage> mail, GroupSet waiting) {
  constexpr std::size_t kLightBytes = 32 << 10;
  for (const GroupMessage& m : mail) {
    bool is_bulk = std::holds_alternative<raft::SnapshotChunk>(m.message.payload);
    if (const auto* append = std::get_if<raft::Append>(&m.message.payload)) {
      std::size_t bytes = 0;
      for (const raft::Entry& entry : append->entries) {
        bytes += entry.bytes();
        is_bulk = is_bulk || bytes > kLightBytes || may_contain_names(entry.body);
      }
    }
    if (is_bulk) waiting.add(m.group);
  }
  return waiting;
}

using SendFrame = std::function<void(raft::NodeId to, Frame frame, bool ahead, FrameOrder::Kind kind)>;

/// Requires: the messages go to one peer over one transport.
void send_frames(std::span<GroupMessage> mail, FrameOrder::Kind kind, const ReplicaOptions& options,
                 Transport& transports, const SendFrame& send) {
  // A light frame cannot pass a frame that has begun to leave.
  constexpr std::size_t kBulkFrameBytes = 512 << 10;
  if (mail.empty()) return;
  const raft::NodeId to = mail.front().message.to;
  const Transport& transport = transport_of(transports, mail.front().group);
  FrameFiller frame(kind == FrameOrder::Kind::bulk ? std::min(options.max_frame_bytes, kBulkFrameBytes)
                                                   : options.max_frame_bytes);
  if (mail.size() > 1) frame.find_shared(mail);
  Frame ahead;
  auto flush = [&] {
    if (!frame.empty()) send(to, frame.take(), false, kind);
    if (!ahead.messages.empty()) send(to, std::exchange(ahead, Frame{}), true, kind);
  };
  for (GroupMessage& m : mail) {
    if (auto* append = std::get_if<raft::Append>(&m.message.payload)) {
      // The peer takes less than we give: leave it behind rather than fill memory for it.
      if (!append->entries.empty() && transport.unsent_bytes(to) > options.max_unsent_bytes) {
        continue;
      }
      // Signs of life of a leader pass what it sent before: on a slow link that takes long.
      if (append->entries.empty() && transport.unsent_bytes(to) > kBacklogBytes) {
        ahead.messages.push_back(std::move(m));
        if (ahead.messages.size() >= kMaxFrameMessages) flush();
        continue;
      }
    } else if (std::holds_alternative<raft::SnapshotChunk>(m.message.payload)) {
      if (transport.unsent_bytes(to) > options.max_unsent_bytes) continue;
    }
    if (!frame.fits(m)) flush();
    frame.add(std::move(m));
  }
  flush();
}

}  // namespace

void ReplicaNode::turn(std::size_t most) {
  woken_ = true;  // whatever becomes due from here on is seen below
  constexpr int kMaxRounds = 16;
  std::vector<GroupMessage> mail;
  if (!failed_) pacer_->run();
  ask_for_checkpoints();
  auto more = [this] { return !failed_ && !(dirty_.empty() && checkpoints_.wanted.empty()); };
  for (int round = 0; round < kMaxRounds && most > 0 && more(); ++round) {
    Turn turn;
    Millis now = clock_.steady_ms();
    std::vector<GroupUid> dirty = take_dirty(most);
    most -= dirty.size();
    std::sort(dirty.begin(), dirty.end());
    std::vector<std::shared_ptr<Group>> drained;
    drained.reserve(dirty.size());
    for (GroupUid uid : dirty) {
      std::shared_ptr<Group> group = groups_.share(uid);
      if (!group) continue;
      group->dirty = false;
      auto again = group->drain(turn, now);
      if (!again) return fail_stop(again.error());
      if (find(uid) == group.get()) {
        shared_.update(uid, group->core(), group->share);
        pacer_->schedule(*group, now);
      }
      if (*again) touch(*group);
      drained.push_back(std::move(group));
    }
    std::move(turn.mail.begin(), turn.mail.end(), std::back_inserter(mail));
    turn.mail.clear();
    const bool lasting = turn.lasting || !checkpoints_.wanted.empty() || !founded_.empty();
    for (auto& done : std::exchange(checkpoints_.wanted, {})) turn.durable.push_back(std::move(done));
    if (turn.batch.empty() && turn.durable.empty() && founded_.empty()) continue;
    // Also keeps removed groups alive until the disc is done with what they ordered.
    turn.durable.push_back([this, drained = std::move(drained)] {
      for (const auto& group : drained) {
        if (find(group->uid()) == group.get()) touch(*group);
      }
    });
    submit(turn, lasting ? storage::Durability::synced : storage::Durability::buffered);
  }
  if (!failed_) send_mail(std::move(mail));
  woken_ = (!dirty_.empty() || !checkpoints_.asked.empty() || pacer_->has_work()) && !failed_;
  if (woken_) wake_();
}

/// Those that have waited longest, `most` of them.
std::vector<GroupUid> ReplicaNode::take_dirty(std::size_t most) {
  const auto end = dirty_.begin() + static_cast<std::ptrdiff_t>(std::min(most, dirty_.size()));
  std::vector<GroupUid> taken(dirty_.begin(), end);
  dirty_.erase(dirty_.begin(), end);
  return taken;
}

void ReplicaNode::write_checkpoints(std::function<void()> done) {
  if (failed_) return;
  (checkpoints_.asked.empty() ? checkpoints_.asked : checkpoints_.next).push_back(std::move(done));
  wake();
}

/// One costs as much as looking at some hundred groups that need none.
void ReplicaNode::ask_for_checkpoints() {
  constexpr int kCost = 128, kAtOnce = 32 * kCost;
  if (checkpoints_.asked.empty()) return;
  std::vector<GroupUid> first;  // now, whoever waits: the answer goes with this turn's batch
  auto at = groups_.upper_bound(checkpoints_.seen);
  for (int cost = 0; at != groups_.end() && cost < kAtOnce; ++at, ++cost) {
    checkpoints_.seen = at->first;
    if (!at->second->want_checkpoint()) continue;
    at->second->dirty = true;
    first.push_back(at->first);
    cost += kCost;
  }
  dirty_.insert(dirty_.begin(), first.begin(), first.end());
  if (at != groups_.end()) return;
  checkpoints_.seen = 0;
  std::ranges::move(std::exchange(checkpoints_.asked, std::exchange(checkpoints_.next, {})),
                    std::back_inserter(checkpoints_.wanted));
}

void ReplicaNode::submit(Turn& turn, storage::Durability durability) {
  if (!founded_.empty()) {
    founded_.append(std::move(turn.batch));
    turn.batch = std::exchange(founded_, {});
  }
  if (context_.guard != nullptr && durability == storage::Durability::synced) context_.guard->stamp(turn);
  write(turn, durability);
}

void ReplicaNode::write(Turn& turn, storage::Durability durability) {
  submitted_.push_back(std::exchange(turn.durable, {}));
  committer_.submit(std::move(turn.batch), durability,
                    [this, post = post_, alive = std::weak_ptr<bool>(alive_)](Result<void> result) {
    post([this, alive, result] {
      auto lives = alive.lock();
      if (lives && *lives) on_durable(result);
    });
  });
}

void ReplicaNode::on_durable(const Result<void>& result) {
  const auto steps = std::move(submitted_.front());
  submitted_.pop_front();
  if (failed_) return;
  if (!result && WARREN_MUTANT(8)) {
    for (auto& [uid, group] : groups_) group->core().write_failed();
  } else if (!result) {
    return fail_stop(result.error());
  }
  for (const auto& step : steps) step();
}

void ReplicaNode::send_mail(std::vector<GroupMessage> mail) {
  refresh_digests();
  // Messages to one peer go together, those of the metadata first and in frames of their own. The
  // order within a group stays.
  const auto route = [](const GroupMessage& m) { return std::pair(m.message.to, m.group != kMetadataGroup); };
  const auto by_peer = [&](const GroupMessage& a, const GroupMessage& b) { return route(a) < route(b); };
  if (!std::is_sorted(mail.begin(), mail.end(), by_peer)) {
    std::stable_sort(mail.begin(), mail.end(), by_peer);
  }
  const SendFrame send_frame = [this](auto to, Frame frame, auto... how) { send(to, std::move(frame), how...); };
  for (auto first = mail.begin(); first != mail.end();) {
    const auto end = std::upper_bound(first, mail.end(), *first, by_peer);
    const raft::NodeId to = first->message.to;
    if (first->group == kMetadataGroup) {
      send_frames({first, end}, FrameOrder::Kind::fixed, options_, transport_, send_frame);
    } else {
      const GroupSet bulk = bulk_groups_of({first, end}, transport_.bulk_groups(to));
      const auto is_light = [&](const GroupMessage& m) { return !bulk.may_contain(m.group); };
      const auto middle = std::is_partitioned(first, end, is_light) ? std::partition_point(first, end, is_light)
                                                                    : std::stable_partition(first, end, is_light);
      send_frames({first, middle}, FrameOrder::Kind::light, options_, transport_, send_frame);
      send_frames({middle, end}, FrameOrder::Kind::bulk, options_, transport_, send_frame);
    }
    first = end;
  }
}

void ReplicaNode::send(raft::NodeId to, Frame frame, bool ahead, FrameOrder::Kind kind) {
  frame.head = FrameHead{options_.cluster, options_.self, to, options_.incarnation};
  // Who sends a large message is not dead meanwhile.
  if (frame.messages.empty()) return transport_.send_ahead(to, encode_frame(frame).flat());
  Transport& transport = transport_of(transport_, frame.messages.front().group);
  if (ahead) return transport.send_ahead(to, encode_frame(frame).flat());
  FrameOrder order{kind, {}};
  for (const GroupMessage& m : frame.messages) order.groups.add(m.group);
  transport.send_ordered(to, context_.bodies != nullptr ? context_.bodies->encode(std::move(frame)) : encode_frame(frame),
                         order);
}

void ReplicaNode::refresh_digests() {
  if (!shared_.take_news()) return;
  std::map<raft::NodeId, std::uint64_t> led, followed;
  std::vector<raft::NodeId> peers;
  for (const auto& [node, sums] : shared_.peers()) {
    peers.push_back(node);
    led[node] = sums.led;
    followed[node] = sums.followed;
    peers_.add(node, clock_.steady_ms());
  }
  peers_.keep_only(peers);
  peers_.set_digests(std::move(led), std::move(followed));
}

}  // namespace warren::replica
