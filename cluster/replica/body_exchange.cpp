#include "cluster/replica/body_exchange.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "cluster/replica/reads/deferred_frames.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {
namespace {

/// Requires: `numbers` ascend.
template <class Item>
void erase_numbered(std::vector<Item>& items, const std::vector<std::size_t>& numbers) {
  if (numbers.empty()) return;
  std::vector<Item> kept;
  for (std::size_t n = 0; n < items.size(); ++n)
    if (!std::ranges::binary_search(numbers, n)) kept.push_back(std::move(items[n]));
  items = std::move(kept);
}

void drop_items(Frame& frame, const std::vector<std::size_t>& numbers) {
  erase_numbered(frame.messages, numbers);
}

void drop_items(RepairFrame& frame, const std::vector<std::size_t>& numbers) {
  if (auto* answer = std::get_if<EntryAnswer>(&frame.payload))
    erase_numbered(answer->copies, numbers);
}

void leave_for_later(Frame& frame, DeferredFrames& deferred) {
  for (const GroupMessage& m : std::exchange(frame.messages, {})) deferred.note_group(m.group);
}

void leave_for_later(RepairFrame& frame, DeferredFrames&) { frame.payload = EntryAnswer{}; }

}  // namespace

BodyExchange::BodyExchange(ReplicaNode& node, Links links)
    : node_(node),
      links_(std::move(links)),
      cache_(std::make_shared<storage::BodyCache>(
          dynamic_cast<const storage::BodySource*>(&node.store_), links_.sha256)),
      deferred_(std::make_unique<DeferredFrames>(node.store_, cache_,
                                                 std::bind_front(&ReplicaNode::on_frame, &node))) {
  node_.context_.bodies = this;
}

BodyExchange::~BodyExchange() { node_.context_.bodies = nullptr; }

void BodyExchange::tick() {
  constexpr Millis kHoldBytesMs = 2'000, kRememberMs = 3'600'000;
  constexpr std::size_t kForgottenPerTick = 256;
  const Millis idle = node_.clock_.steady_ms() - used_ms_;
  if (idle >= kHoldBytesMs) cache_->rest(kForgottenPerTick);
  if (idle < kRememberMs) return;
  cache_->forget_names(kForgottenPerTick);
  sent_.forget_oldest(kForgottenPerTick);
}

// ---- sending ------------------------------------------------------------------------------------

std::shared_ptr<storage::BodyCache> bodies_to_send(const BodyExchange* exchange) {
  const bool names = exchange != nullptr && exchange->cache_->source() != nullptr;
  return names ? exchange->cache_ : nullptr;
}

BodyExchange::Delivery BodyExchange::delivery_of(raft::NodeId peer, const storage::BodyName& name) {
  return {peer, load_be<std::uint64_t>(name.data())};
}

bool BodyExchange::was_sent(raft::NodeId peer, const storage::BodyName& name) {
  const bool* sent = sent_.find(delivery_of(peer, name));
  return sent != nullptr && *sent;
}

std::size_t BodyExchange::bytes_known_to(raft::NodeId peer, const raft::Slice& value) {
  std::size_t bytes = 0;
  for (const storage::NamedBody& body : storage::names_of(value.owner))
    if (was_sent(peer, body.name)) bytes += body.bytes.size();
  return bytes;
}

BodyEnvelope BodyExchange::pack(raft::NodeId to, const std::vector<BodySlot>& slots) {
  BodyEnvelope envelope = cut_bodies_out(slots);
  for (BodyEnvelope::Body& body : envelope.bodies) {
    if (was_sent(to, body.name))
      body.value = {};
    else
      sent_.put(delivery_of(to, body.name), true);
    used_ms_ = node_.clock_.steady_ms();
  }
  return envelope;
}

Rope BodyExchange::encode(Frame frame) {
  if (!has_named_bodies(frame)) return encode_frame(frame);
  std::erase_if(frame.bodies, [](const raft::Slice& body) {
    return storage::named_end(body.owner, body.bytes) != nullptr;
  });
  const BodyEnvelope envelope = pack(frame.head.to, slots_of(frame));
  return encode_envelope(kGroupsEnvelope, envelope, encode_frame(frame));
}

Rope BodyExchange::encode(RepairFrame frame) {
  const BodyEnvelope envelope = pack(frame.to, slots_of(frame));
  Rope inner(encode_repair_frame(frame));
  if (envelope.uses.empty()) return inner;
  return encode_envelope(kRepairEnvelope, envelope, inner);
}

// ---- receiving ----------------------------------------------------------------------------------

storage::RecentBodies::Bytes BodyExchange::resolve(const BodyEnvelope::Body& body) {
  used_ms_ = node_.clock_.steady_ms();
  storage::RecentBodies::Bytes bytes = cache_->find(body.name);
  if (!bytes && !body.value.bytes.empty())
    bytes = cache_->add(body.name, std::string(body.value.bytes));
  if (!bytes && node_.store_.reader() == nullptr) bytes = cache_->read(body.name);
  return bytes && bytes->size() == body.size ? bytes : nullptr;
}

/// Returns the items that must be dropped.
Result<std::vector<std::size_t>> BodyExchange::unpack(raft::NodeId peer,
                                                      const BodyEnvelope& envelope,
                                                      const std::vector<BodySlot>& slots) {
  for (const storage::BodyName& name : envelope.wanted)
    if (bool* sent = sent_.find(delivery_of(peer, name))) *sent = false;
  std::vector<storage::RecentBodies::Bytes> bodies;
  bodies.reserve(envelope.bodies.size());
  // A new body may push another one of this frame out of the cache.
  for (const BodyEnvelope::Body& body : envelope.bodies) bodies.push_back(cache_->find(body.name));
  for (std::size_t n = 0; n < bodies.size(); ++n) bodies[n] = resolve(envelope.bodies[n]);
  auto dropped = put_bodies_back(envelope, bodies, slots);
  if (!dropped || dropped->empty()) return dropped;
  // The other bodies of a dropped item are not stored either. Asking for all of them makes sure
  // that the repetition is complete.
  std::set<storage::BodyName> wanted;
  for (const BodyEnvelope::Use& use : envelope.uses)
    if (std::ranges::binary_search(*dropped, slots[use.slot].item))
      wanted.insert(envelope.bodies[use.body].name);
  BodyEnvelope request;
  request.wanted.assign(wanted.begin(), wanted.end());
  Frame empty;
  empty.head = {node_.options_.cluster, node_.options_.self, peer, node_.options_.incarnation};
  node_.transport_.send_ahead(
      peer, encode_envelope(kGroupsEnvelope, request, encode_frame(empty)).flat());
  return dropped;
}

template <class AnyFrame>
Result<AnyFrame> BodyExchange::open_envelope(
    raft::NodeId peer, const std::shared_ptr<const std::string>& bytes, std::string_view magic,
    Result<AnyFrame> (*decode_inner)(const std::shared_ptr<const std::string>&)) {
  if (!bytes->starts_with(magic)) return decode_inner(bytes);
  const auto envelope = decode_envelope(bytes);
  if (!envelope) return envelope.error();
  auto frame = decode_inner(envelope->inner);
  if (!frame) return frame;
  if (deferred_->defer(peer, bytes, *envelope)) {
    leave_for_later(*frame, *deferred_);
    return frame;
  }
  const auto dropped = unpack(peer, *envelope, slots_of(*frame));
  if (!dropped) return dropped.error();
  drop_items(*frame, *dropped);
  return frame;
}

Result<Frame> BodyExchange::decode(raft::NodeId peer,
                                   const std::shared_ptr<const std::string>& bytes) {
  auto frame = open_envelope<Frame>(peer, bytes, kGroupsEnvelope, decode_frame);
  if (frame) deferred_->defer_followers(peer, *frame);
  return frame;
}

Result<RepairFrame> BodyExchange::decode_repair(raft::NodeId peer,
                                                const std::shared_ptr<const std::string>& bytes) {
  return open_envelope<RepairFrame>(peer, bytes, kRepairEnvelope, decode_repair_frame);
}

}  // namespace warren::replica
