#include "node/queues/pipe/wire.h"

#include <algorithm>
#include <utility>

#include "base/varint.h"

namespace warren::broker::pipe {

std::uint64_t In::num() { return take_varint(in_); }

// ---- frames ---------------------------------------------------------------------------------------

namespace {

constexpr std::uint8_t kAsk = 1, kMore = 2;
/// A node of 0.8.0 reads the version of the operations from these flags of a hello, and from its sequence number.
constexpr std::uint8_t kHelloFlags = 0xfc, kHelloNumber = 9;

}  // namespace

std::string encode_frame(const Frame& frame) {
  std::string bytes;
  bytes.reserve(60 + frame.payload.size());
  const bool is_hello = frame.kind == FrameKind::hello;
  Out out(bytes);
  out.u8(kVersion);
  out.u8(static_cast<std::uint8_t>(frame.kind));
  out.u8(static_cast<std::uint8_t>((frame.ask ? kAsk : 0) | (frame.more ? kMore : 0) | (is_hello ? kHelloFlags : 0)));
  out.fixed(frame.from.incarnation);
  out.num(frame.from.session);
  out.fixed(frame.about.incarnation);
  out.num(frame.about.session);
  out.num(is_hello ? kHelloNumber : frame.seq);
  out.num(frame.received);
  out.raw(frame.payload);
  return bytes;
}

std::optional<Frame> decode_frame(std::string_view bytes) {
  In in(bytes);
  if (in.u8() != kVersion) return std::nullopt;
  Frame frame;
  const std::uint8_t kind = in.u8();
  const std::uint8_t flags = in.u8();
  frame.from.incarnation = in.fixed();
  frame.from.session = in.num();
  frame.about.incarnation = in.fixed();
  frame.about.session = in.num();
  frame.seq = in.num();
  frame.received = in.num();
  if (!in.ok() || kind < 1 || kind > 3) return std::nullopt;
  frame.kind = static_cast<FrameKind>(kind);
  frame.ask = (flags & kAsk) != 0;
  frame.more = (flags & kMore) != 0;
  if (frame.kind == FrameKind::hello) frame.seq = 0;
  frame.payload = in.raw(in.remaining());
  if (frame.kind != FrameKind::data && !frame.payload.empty()) return std::nullopt;
  if (frame.kind == FrameKind::data && frame.seq == 0) return std::nullopt;
  return frame;
}

// ---- operations -------------------------------------------------------------------------------------

void put_positions(Out& out, std::span<const Position> positions) {
  out.num(positions.size());
  Position last = 0;
  for (const Position p : positions) {  // mostly neighbours, either way
    const auto step = static_cast<std::int64_t>(p - last);
    out.num((static_cast<std::uint64_t>(step) << 1) ^ static_cast<std::uint64_t>(step >> 63));
    last = p;
  }
}

std::vector<Position> take_positions(In& in) {
  std::vector<Position> out;
  const std::uint64_t n = in.num(std::min<std::uint64_t>(kPositionsMax, in.remaining()));
  out.reserve(n);
  Position last = 0;
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    const std::uint64_t coded = in.num();
    last += (coded >> 1) ^ (~(coded & 1) + 1);
    out.push_back(last);
  }
  return out;
}

void put_holdings(Out& out, std::span<const Holding> holdings) {
  out.num(holdings.size());
  for (const Holding& h : holdings) {
    out.num(h.holder);
    out.num(h.position);
    out.num(h.body_bytes);
  }
}

std::vector<Holding> take_holdings(In& in) {
  std::vector<Holding> out;
  const std::uint64_t n = in.num(in.remaining() / 3);
  out.reserve(n);
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    Holding h;
    h.holder = in.num();
    h.position = in.num();
    h.body_bytes = static_cast<std::uint32_t>(in.num(UINT32_MAX));
    out.push_back(h);
  }
  return out;
}

constexpr std::uint8_t kReportHasAges = 8, kReportHasFormerLeader = 16;

void put_report(Out& out, const Attachment& report) {
  const bool has_ages = std::ranges::any_of(report.holdings, [](const Holding& holding) { return holding.age_ms != 0; });
  const Subscribers& subscribers = report.subscribers;
  out.num(report.first);
  out.num(subscribers.active);
  out.num(subscribers.count);
  out.num(subscribers.again);
  out.u8(static_cast<std::uint8_t>((subscribers.ever ? 1 : 0) | (subscribers.is_draining ? 2 : 0) | (report.reports_consumers ? 0 : 4) |
                                   (has_ages ? kReportHasAges : 0) | (report.former.member != 0 ? kReportHasFormerLeader : 0)));
  put_holdings(out, report.holdings);
  for (const Holding& holding : report.holdings) {
    out.num(holding.counts + 1U);  // kUnknownCounts becomes 0, which takes one byte.
    out.num(static_cast<std::uint64_t>(holding.claim));
    if (has_ages) out.num(holding.age_ms);
  }
  if (report.former.member == 0) return;
  out.num(report.former.member);
  out.num(report.former.term);
  out.num(static_cast<std::uint64_t>(report.former.cause));
  out.num(static_cast<std::uint64_t>(std::clamp<Millis>(report.former.pause_ms, 0, UINT32_MAX)));
}

Attachment take_report(In& in) {
  Attachment report;
  Subscribers& subscribers = report.subscribers;
  report.first = in.num();
  subscribers.active = in.num(kHoldersPerSession - 1);
  subscribers.count = static_cast<std::uint32_t>(in.num(kPositionsMax));
  subscribers.again = static_cast<std::uint32_t>(in.num(subscribers.count));
  const std::uint8_t flags = in.u8();
  subscribers.ever = (flags & 1) != 0;
  subscribers.is_draining = (flags & 2) != 0;
  report.reports_consumers = (flags & 4) == 0;
  report.holdings = take_holdings(in);
  for (Holding& holding : report.holdings) {
    holding.counts = static_cast<std::uint32_t>(in.num(UINT32_MAX)) - 1U;
    holding.claim = static_cast<Claim>(in.num(static_cast<std::uint64_t>(Claim::role)));
    if ((flags & kReportHasAges) != 0) holding.age_ms = static_cast<std::uint32_t>(in.num(UINT32_MAX));
    if (holding.is_settled() != (holding.holder == kNodeHolder)) in.fail();
  }
  if ((flags & kReportHasFormerLeader) == 0) return report;
  report.former.member = in.num();
  report.former.term = in.num();
  report.former.cause = static_cast<FailoverCause>(in.num(static_cast<std::uint64_t>(FailoverCause::deposed)));
  report.former.pause_ms = static_cast<Millis>(in.num(UINT32_MAX));
  return report;
}

void put_consumer(Out& out, const ConsumerSpec& spec) {
  out.num(spec.holder);
  out.text(spec.tag);
  out.u8(static_cast<std::uint8_t>((spec.no_ack ? 1 : 0) | (spec.exclusive ? 2 : 0) | (spec.again ? 4 : 0) |
                                   (spec.stream_protocol ? 8 : 0) | (spec.settled_by_node ? 16 : 0) | (spec.is_sole ? 32 : 0) |
                                   (spec.group ? 64 : 0)));
  out.num(static_cast<std::uint32_t>(spec.priority));
  out.num(spec.prefetch);
  out.text(spec.arguments.encode());
  out.text(spec.channel_name);
  out.text(spec.user);
  out.num(spec.connection);
  if (!spec.group) return;
  out.text(spec.group->name);
  out.fixed(static_cast<std::uint64_t>(spec.group->partition));
  out.fixed(static_cast<std::uint64_t>(spec.group->joined_ms));
}

ConsumerSpec take_consumer(In& in, bool* has_bad_arguments) {
  ConsumerSpec spec;
  spec.holder = in.num();
  spec.tag = in.text();
  const std::uint8_t flags = in.u8();
  spec.no_ack = (flags & 1) != 0;
  spec.exclusive = (flags & 2) != 0;
  spec.again = (flags & 4) != 0;
  spec.stream_protocol = (flags & 8) != 0;
  spec.settled_by_node = (flags & 16) != 0;
  spec.is_sole = (flags & 32) != 0;
  spec.priority = static_cast<std::int32_t>(in.num(UINT32_MAX));
  spec.prefetch = static_cast<std::uint32_t>(in.num(UINT32_MAX));
  auto arguments = FieldTable::decode(in.text());
  if (arguments)
    spec.arguments = std::move(*arguments);
  else if (has_bad_arguments != nullptr)
    *has_bad_arguments = true;
  else
    in.fail();
  spec.channel_name = in.text();
  spec.user = in.text();
  spec.connection = in.num();
  if ((flags & 64) != 0)
    spec.group = std::make_shared<const GroupMembership>(
        GroupMembership{std::string(in.text()), static_cast<std::int64_t>(in.fixed()), static_cast<std::int64_t>(in.fixed())});
  return spec;
}

/// A request begins with its index in LeaderRequest.
void put_request(Out& out, const LeaderRequest& request) {
  out.num(request.index());
  if (const auto* query = std::get_if<FactsQuery>(&request)) {
    out.u8(static_cast<std::uint8_t>((query->reference ? 1 : 0) | (query->sets_fence ? 2 : 0)));
    if (query->reference) out.text(*query->reference);
  } else if (const auto* place = std::get_if<PlaceReport>(&request)) {
    out.text(place->report);
    put_positions(out, place->held);
  } else if (const auto* step_down = std::get_if<StepDown>(&request)) {
    put_positions(out, step_down->notices);
  } else if (const auto* room = std::get_if<RoomQuery>(&request)) {
    out.num(room->count);
    out.num(room->body_bytes);
  } else if (const auto* hand_over = std::get_if<HandOver>(&request)) {
    out.num(hand_over->heir);
    put_positions(out, hand_over->positions);
  }
}

LeaderRequest take_request(In& in) {
  const std::uint64_t index = in.num(std::variant_size_v<LeaderRequest> - 1);
  if (index == 1) return EndQuery{};
  if (index == 2) return PlaceReport{std::string(in.text()), take_positions(in)};
  if (index == 3) return StepDown{take_positions(in)};
  if (index == 4) return RoomQuery{in.num(), in.num()};
  if (index == 5) return HandOver{in.num(kHoldersPerSession - 1), take_positions(in)};
  if (index == 6) return CancelNotice{};
  const std::uint8_t flags = in.u8();
  FactsQuery query{.sets_fence = (flags & 2) != 0};
  if ((flags & 1) != 0) query.reference.emplace(in.text());
  return query;
}

void put_delivery_head(Out& out, const Delivery& delivery) {
  out.num(delivery.position);
  out.u8(static_cast<std::uint8_t>((delivery.redelivered ? 1 : 0) | (delivery.delivery_count > 0 ? 2 : 0) |
                                   (delivery.failed_count > 0 ? 4 : 0)));
  if (delivery.delivery_count > 0) out.num(delivery.delivery_count);
  if (delivery.failed_count > 0) out.num(delivery.failed_count);
}

Delivery take_delivery_head(In& in) {
  Delivery d;
  d.position = in.num();
  const std::uint8_t flags = in.u8();
  d.redelivered = (flags & 1) != 0;
  if ((flags & 2) != 0) d.delivery_count = static_cast<std::uint32_t>(in.num(UINT32_MAX));
  if ((flags & 4) != 0) d.failed_count = static_cast<std::uint32_t>(in.num(UINT32_MAX));
  return d;
}

Delivery take_delivery(In& in, const BlockRef& block) {
  Delivery d = take_delivery_head(in);
  if (!in.ok()) return d;
  const auto message = record_at(*block, in.offset());
  if (!message) {
    in.fail();
    return d;
  }
  d.message = *message;
  d.block = &block;
  in.raw(message->record_size());
  return d;
}

namespace {

/// In the order in which stats tell them.
constexpr std::array kDeathReasons{DeathReason::expired, DeathReason::maxlen, DeathReason::rejected,
                                   DeathReason::delivery_limit};

}  // namespace

constexpr std::uint8_t kStatsHaveTimestamp = 1, kStatsHavePriorities = 2;

void put_stats(Out& out, const QueueStats& s) {
  for (const std::uint64_t v : {s.ready, s.unacked, s.ready_bytes, s.unacked_bytes, s.persistent,
                                s.persistent_bytes, s.ready_ram, s.unacked_ram, s.bytes_ram,
                                s.memory_bytes, s.consumers})
    out.num(v);
  out.u8((s.head_timestamp ? kStatsHaveTimestamp : 0) | (s.has_priorities ? kStatsHavePriorities : 0));
  out.num(s.head_timestamp.value_or(0));
  out.text(s.exclusive_consumer_tag);
  out.text(s.single_active_tag);
  out.text(s.state);
  out.num(static_cast<std::uint64_t>(s.idle_since));
  const QueueCounters& c = s.counters;
  for (const std::uint64_t v :
       {c.publish, c.deliver, c.deliver_no_ack, c.get, c.get_no_ack, c.get_empty, c.redeliver, c.ack})
    out.num(v);
  for (const DeathReason reason : kDeathReasons) out.num(c.dead_lettered[reason] + c.kept[reason]);
  out.num(c.dropped.sum());
}

QueueStats take_stats(In& in) {
  QueueStats s;
  for (std::uint64_t* v : {&s.ready, &s.unacked, &s.ready_bytes, &s.unacked_bytes, &s.persistent,
                           &s.persistent_bytes, &s.ready_ram, &s.unacked_ram, &s.bytes_ram,
                           &s.memory_bytes, &s.consumers})
    *v = in.num();
  const std::uint8_t flags = in.u8();
  const std::uint64_t at = in.num();
  if ((flags & kStatsHaveTimestamp) != 0) s.head_timestamp = at;
  s.has_priorities = (flags & kStatsHavePriorities) != 0;
  s.exclusive_consumer_tag = in.text();
  s.single_active_tag = in.text();
  s.state = in.text();
  s.idle_since = static_cast<Millis>(in.num());
  QueueCounters& c = s.counters;
  for (std::uint64_t* v :
       {&c.publish, &c.deliver, &c.deliver_no_ack, &c.get, &c.get_no_ack, &c.get_empty, &c.redeliver,
        &c.ack})
    *v = in.num();
  for (const DeathReason reason : kDeathReasons) c.dead_lettered[reason] = in.num();
  c.dropped[DeathReason::expired] = in.num();  // or for another reason
  return s;
}

void put_infos(Out& out, const std::vector<ConsumerInfo>& infos) {
  out.num(infos.size());
  for (const ConsumerInfo& info : infos) {
    put_consumer(out, info.spec);
    out.num(info.spec.node);
    out.u8(info.active ? 1 : 0);
    out.text(info.activity_status);
    out.num(info.unacked);
  }
}

std::vector<ConsumerInfo> take_infos(In& in) {
  std::vector<ConsumerInfo> infos;
  const std::uint64_t n = in.num(in.remaining());
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    ConsumerInfo info;
    info.spec = take_consumer(in);
    info.spec.node = in.num();
    info.active = in.u8() != 0;
    info.activity_status = in.text();
    info.unacked = static_cast<std::uint32_t>(in.num(UINT32_MAX));
    infos.push_back(std::move(info));
  }
  return infos;
}

std::optional<MessageView> record_at(const Block& block, std::uint64_t offset) {
  const std::string_view bytes = block.bytes();
  if (offset > bytes.size() || !MessageView::valid(bytes.substr(offset))) return std::nullopt;
  return MessageView(block.data() + offset);
}

bool all_records(const Block& block, std::vector<RecordRef>& out) {
  std::uint64_t offset = 0;
  while (offset < block.size()) {
    const auto message = record_at(block, offset);
    if (!message) return false;
    out.push_back({static_cast<std::uint32_t>(out.size()), static_cast<std::uint32_t>(offset)});
    offset += message->record_size();
  }
  return true;
}

}  // namespace warren::broker::pipe
