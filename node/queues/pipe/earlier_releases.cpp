#include "node/queues/pipe/earlier_releases.h"

#include <initializer_list>
#include <string>
#include <vector>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker::pipe {

namespace {

/// Its value is the reference of the query, or false.
constexpr const char* kQueryArgument = "x-stream-query";
constexpr const char* kFenceArgument = "x-stream-fence";

void deliver_carrier(ConsumerSink& sink, Position position, std::string_view body) {
  const BlockRef block = make_carrier(kLeaderAnswer, {}, body, 0);
  sink.deliver({0, position, MessageView(block->data()), &block});
}

}  // namespace

void EarlierHome::adapt(ConsumerSpec& spec) {
  if (!std::exchange(spec.settled_by_node, false)) return;
  spec.no_ack = false;
  spec.prefetch = 0;
}

void EarlierHome::send_grant(metadata::QueueUid uid, HolderId holder, const Grant& last,
                             const Grant& next) {
  const auto send = [this](Op op, std::initializer_list<std::uint64_t> numbers) {
    Out out = side_.op(op);
    for (const std::uint64_t number : numbers) out.num(number);
  };
  if (next.deliveries != last.deliveries) send(Op::allow, {holder, next.deliveries});
  if (next.freed_bytes != last.freed_bytes)
    send(Op::credit, {uid, holder, next.freed_bytes - last.freed_bytes});
  if (next.permit != 0) send(Op::permit, {holder, next.permit});
}

void EarlierHome::send_request(metadata::QueueUid uid, HolderId holder,
                               const LeaderRequest& request, const OnReply& done) {
  if (const auto* query = std::get_if<FactsQuery>(&request))
    return send_query(uid, holder, *query, done);
  if (const auto* place = std::get_if<PlaceReport>(&request)) {
    std::vector<Position> positions = place->held;
    positions.insert(positions.begin(), kLoanPosition);
    return side_.settle(uid, holder, positions, Settle::ack, place->report);
  }
  side_.get(uid, holder, false, [done](const GetResult& got) {
    done({got.error, got.error == QueueError::none && got.remaining == 0});
  });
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

void EarlierClient::write_notice(HolderId holder, std::string_view notice) {
  deliver_carrier(*side_.consumers_.at(holder), kLoanPosition, notice);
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

bool EarlierClient::take_place_report(ServedQueue& queue, HolderId holder,
                                      std::span<const Position> positions,
                                      std::string_view headers) {
  if (headers.empty() || positions.empty() || positions.front() != kLoanPosition) return false;
  queue.request(holder, PlaceReport{std::string(headers), {positions.begin() + 1, positions.end()}},
                {});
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
