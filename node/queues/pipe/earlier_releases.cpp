#include "node/queues/pipe/earlier_releases.h"

#include <initializer_list>
#include <string>
#include <vector>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker::pipe {

namespace {

/// The first version whose reports can carry Holding::age_ms.
constexpr std::uint8_t kVersionWithAges = 8;

/// Its value is the reference of the query, or false.
constexpr const char* kQueryArgument = "x-stream-query";
constexpr const char* kFenceArgument = "x-stream-fence";
constexpr const char* kGroupArgument = "x-stream-group";
constexpr const char* kPartitionArgument = "x-stream-partition";
constexpr const char* kJoinedArgument = "x-stream-joined-ms";

/// No message has this position. A delivery with it is a notice, and a settlement that begins with
/// it has a PlaceReport as its headers.
constexpr Position kLoanPosition = 0;
constexpr HolderId kRejectedHolder = kHoldersPerSession - 1, kReturnedHolder = kRejectedHolder - 1;

Claim claim_of(const Holding& holding) {
  switch (holding.holder) {
    case 0: return Claim::acknowledged;
    case kRejectedHolder: return Claim::rejected;
    case kReturnedHolder: return Claim::returned;
    default: return holding.position >= kNoticePositions ? Claim::role : Claim::held;
  }
}

void deliver_carrier(ConsumerSink& sink, Position position, std::string_view body) {
  const BlockRef block = make_carrier(kLeaderAnswer, {}, body, 0);
  sink.deliver({0, position, MessageView(block->data()), &block});
}

}  // namespace

void EarlierHome::adapt(ConsumerSpec& spec) const {
  if (peer().has_current_forms()) return;
  if (const auto group = std::exchange(spec.group, nullptr)) {
    spec.arguments.set(kGroupArgument, FieldValue(group->name));
    spec.arguments.set(kPartitionArgument, FieldValue(group->partition));
    spec.arguments.set(kJoinedArgument, FieldValue(group->joined_ms));
  }
  if (!std::exchange(spec.settled_by_node, false)) return;
  spec.no_ack = false;
  spec.prefetch = 0;
}

bool EarlierHome::pass_carried_notice(const Delivery& delivery, ConsumerSink& sink) {
  const bool is_role =
      delivery.position >= kNoticePositions && delivery.message.native().format == kLeaderAnswer;
  if (is_role) sink.on_role({delivery.position, delivery.message.body() == "1"});
  if (delivery.position == kLoanPosition) sink.on_notice(delivery.message.body());
  return is_role || delivery.position == kLoanPosition;
}

HolderId EarlierHome::holder_of_repeated(bool is_rejected) const {
  if (peer().has_current_forms()) return kNodeHolder;
  return is_rejected || !peer().takes_counts() ? kRejectedHolder : kReturnedHolder;
}

bool EarlierHome::send_report(metadata::QueueUid uid, std::uint64_t term,
                              const Attachment& current) {
  if (peer().has_offered(kVersionWithAges)) return false;
  Attachment report = current;
  if (peer().has_current_forms()) {
    for (Holding& holding : report.holdings) holding.age_ms = 0;
    Out out = side_.op(Op::report);
    out.num(uid);
    out.num(term);
    put_report(out, report);
    return true;
  }
  for (Holding& holding : report.holdings)
    if (holding.is_settled() && !holding.is_acknowledged())
      holding.holder = holder_of_repeated(holding.claim == Claim::rejected);
  const Op uncounted = peer().takes(Op::attach_active) ? Op::attach_active : Op::attach;
  const Op op = peer().takes_counts() ? Op::attach_counted : uncounted;
  Out out = side_.op(op);
  out.num(uid);
  out.num(term);
  out.num(report.first);
  put_holdings(out, report.holdings);
  if (op == Op::attach) return true;
  out.num(report.subscribers.active);
  out.num(report.subscribers.count);
  out.num(report.subscribers.again);
  out.u8(report.subscribers.ever ? 1 : 0);
  if (op == Op::attach_counted)
    for (const Holding& holding : report.holdings) out.num(holding.counts + 1U);
  return true;
}

bool EarlierHome::send_grant(metadata::QueueUid uid, HolderId holder, const Grant& last,
                             const Grant& next) {
  if (peer().has_current_forms()) return false;
  const auto send = [this](Op op, std::initializer_list<std::uint64_t> numbers) {
    Out out = side_.op(op);
    for (const std::uint64_t number : numbers) out.num(number);
  };
  if (next.deliveries != last.deliveries) send(Op::allow, {holder, next.deliveries});
  if (next.freed_bytes != last.freed_bytes)
    send(Op::credit, {uid, holder, next.freed_bytes - last.freed_bytes});
  if (next.permit != 0) send(Op::permit, {holder, next.permit});
  return true;
}

bool EarlierHome::send_request(metadata::QueueUid uid, HolderId holder,
                               const LeaderRequest& request, const OnReply& done) {
  if (peer().has_current_forms()) return false;
  if (const auto* query = std::get_if<FactsQuery>(&request)) {
    send_query(uid, holder, *query, done);
  } else if (const auto* place = std::get_if<PlaceReport>(&request)) {
    std::vector<Position> positions = place->held;
    positions.insert(positions.begin(), kLoanPosition);
    side_.settle(uid, holder, positions, Settle::ack, place->report);
  } else if (const auto* step_down = std::get_if<StepDown>(&request)) {
    side_.settle(uid, holder, step_down->notices, Settle::ack);
  } else {
    side_.get(uid, holder, false, [done](const GetResult& got) {
      done({got.error, got.error == QueueError::none && got.remaining == 0});
    });
  }
  return true;
}

/// The first request is never sent. It awaits the delivery, and fails with the session.
void EarlierHome::send_query(metadata::QueueUid uid, HolderId holder, const FactsQuery& query,
                             const OnReply& done) {
  side_.request(uid, holder, [done](QueueError error, In& in, const BlockRef&) {
    done({error, false, std::string(in.raw(in.remaining()))});
  });
  const std::uint64_t id =
      side_.request(uid, holder, [&side = side_, holder](QueueError error, In&, const BlockRef&) {
        if (error != QueueError::none) EarlierHome(side).fail_query(holder, error);
      });
  ConsumerSpec spec;
  spec.holder = holder;
  spec.no_ack = spec.stream_protocol = true;
  spec.arguments.set(kQueryArgument,
                     query.reference ? FieldValue(*query.reference) : FieldValue(false));
  if (query.sets_fence) spec.arguments.set(kFenceArgument, FieldValue(true));
  Out out = side_.op(Op::subscribe);
  out.num(id);
  out.num(uid);
  put_consumer(out, spec);
}

void EarlierHome::answer_query(const Delivery& delivery) {
  if (delivery.position != kNoticePositions) return;
  In facts(delivery.message.body());
  if (const auto done = side_.requests_.take(side_.requests_.oldest_of(delivery.holder)))
    done(QueueError::none, facts, *delivery.block);
}

void EarlierHome::fail_query(HolderId holder, QueueError error) {
  if (const std::uint64_t id = side_.requests_.oldest_of(holder)) side_.fail_requests({id}, error);
}

void EarlierClient::adapt(ConsumerSpec& spec) {
  const FieldValue* const name =
      spec.stream_protocol ? spec.arguments.find(kGroupArgument) : nullptr;
  if (name == nullptr) return;
  const auto number = [&spec](const char* key) {
    const FieldValue* const value = spec.arguments.find(key);
    return value == nullptr ? -1 : value->as_int().value_or(-1);
  };
  spec.group = std::make_shared<const GroupMembership>(
      GroupMembership{std::string(name->as_string().value_or("")), number(kPartitionArgument),
                      number(kJoinedArgument)});
}

QueueError EarlierClient::adapt(QueueError error) const {
  return error == QueueError::consumer_silent && !peer().takes(error) ? QueueError::exclusive_use
                                                                      : error;
}

void EarlierClient::on_session_lost(ServedQueue& queue) const {
  if (!peer().resumes_consumers() && !queue.def().moves()) queue.forget_node(side_.peer_);
}

Attachment EarlierClient::take_report(Op op, In& in) {
  Attachment report;
  report.first = in.num();
  report.holdings = take_holdings(in);
  if (op != Op::attach) {
    Subscribers& subscribers = report.subscribers;
    subscribers.active = in.num(kHoldersPerSession - 1);
    subscribers.count = static_cast<std::uint32_t>(in.num(kPositionsMax));
    subscribers.again = static_cast<std::uint32_t>(in.num(subscribers.count));
    subscribers.ever = in.u8() != 0;
  }
  for (Holding& holding : report.holdings) {
    if (op == Op::attach_counted)
      holding.counts = static_cast<std::uint32_t>(in.num(UINT32_MAX)) - 1U;
    holding.claim = claim_of(holding);
    if (holding.is_settled()) holding.holder = kNodeHolder;
  }
  return report;
}

std::pair<HolderId, Grant> EarlierClient::take_grant(Op op, In& in) const {
  if (op == Op::credit) (void)in.num();  // the queue
  const HolderId holder = in.num();
  const std::uint64_t number = in.num();
  const auto found = side_.consumers_.find(holder);
  Grant grant = found == side_.consumers_.end() ? Grant{} : found->second->granted();
  if (op == Op::credit) grant.freed_bytes += number;
  if (op == Op::allow) grant.deliveries = number;
  if (op == Op::permit) grant.permit = number;
  return {holder, grant};
}

bool EarlierClient::write_notice(HolderId holder, std::string_view notice) {
  if (peer().has_current_forms()) return false;
  deliver_carrier(*side_.consumers_.at(holder), kLoanPosition, notice);
  return true;
}

bool EarlierClient::write_role(HolderId holder, RoleNotice notice) {
  if (peer().has_current_forms()) return false;
  deliver_carrier(*side_.consumers_.at(holder), notice.number, notice.is_active ? "1" : "0");
  return true;
}

bool EarlierClient::serve_query(ServedQueue& queue, std::uint64_t request, HolderId holder,
                                const ConsumerSpec& spec) {
  const FieldValue* const asked =
      spec.stream_protocol ? spec.arguments.find(kQueryArgument) : nullptr;
  if (asked == nullptr) return false;
  FactsQuery query{.sets_fence = spec.arguments.find(kFenceArgument) != nullptr};
  if (const auto reference = asked->as_string()) query.reference.emplace(*reference);
  side_.used_.insert(queue.def().uid);
  side_.answer(request, QueueError::none);
  queue.request(spec.holder, query, [&side = side_, holder](const LeaderReply& reply) {
    const auto found = side.consumers_.find(holder);
    if (found == side.consumers_.end()) return;
    if (reply.error != QueueError::none) return found->second->cancelled();
    deliver_carrier(*found->second, kNoticePositions, reply.facts);
  });
  return true;
}

bool EarlierClient::serve_settlement(ServedQueue& queue, HolderId holder,
                                     std::span<const Position> positions, Settle how,
                                     std::string_view headers) const {
  if (positions.empty()) return false;
  if (holder >= kReturnedHolder)
    queue.settle(side_.mapped(kNodeHolder), positions, how, headers);
  else if (positions.front() == kLoanPosition && !headers.empty())
    queue.request(side_.mapped(holder),
                  PlaceReport{std::string(headers), {positions.begin() + 1, positions.end()}}, {});
  else if (positions.front() >= kNoticePositions && queue.def().type == metadata::QueueType::stream)
    queue.request(side_.mapped(holder), StepDown{{positions.begin(), positions.end()}}, {});
  else
    return false;
  return true;
}

void EarlierClient::get(ServedQueue& queue, HolderId holder, GetMode mode,
                        std::function<void(const GetResult&)> done) {
  if (queue.def().type == metadata::QueueType::stream)
    return queue.request(holder, EndQuery{}, [done = std::move(done)](const LeaderReply& reply) {
      done({std::nullopt, reply.is_at_end ? 0U : 1U, reply.error});
    });
  if (mode != GetMode::removed)
    return queue.get(holder, mode == GetMode::node_settles, std::move(done));
  queue.get(holder, true, [&queue, holder, done = std::move(done)](const GetResult& got) {
    done(got);
    if (got.delivery) queue.settle(holder, {&got.delivery->position, 1}, Settle::ack);
  });
}

}  // namespace warren::broker::pipe
