#include "node/queues/queue/delivery/get_requests.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/delivery/checkout.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/grace/roster_keeper.h"
#include "node/queues/queue/keys/keyed_delivery.h"
#include "node/queues/queue/returns/suspect_trials.h"

namespace warren::broker {
namespace {

/// A client that must not have the next message yet finds the queue empty. It could not settle its
/// other messages while it waited.
Choice choose_for_request(Dispatcher& queue, const GetRequests::Request& get) {
  QueueState& state = queue.state();
  const Holder newcomer{.id = get.holder};
  const auto holder = [&]() -> const Holder& {
    const Holder* const known = state.unready.holders().find(get.holder);
    return known != nullptr ? *known : newcomer;
  };
  Choice choice =
      state.trials && !get.no_ack ? state.trials->choose_prime_suspect(holder()) : Choice{};
  if (choice.run == nullptr && !choice.waits)
    choice = state.groups ? KeyedDelivery(queue).choose_for_get(get.holder) : choose_head(state);
  if (choice.run == nullptr || get.no_ack || !state.may_have_suspects(choice.at.returned))
    return choice;
  return SuspectTrials::admits(queue, holder(), choice.at.first) ? choice : Choice{};
}

}  // namespace

void GetRequests::add(Request get) {
  const QueueState& state = queue_.state();
  queue_.catch_up();
  queue_.lifetime().note_use();
  if (state.settings->single_active && state.quorum) {
    // RabbitMQ refuses this for quorum queues only.
    GetResult refused;
    refused.error = QueueError::unsupported;
    return get.done(refused);
  }
  waiting_.push_back(std::move(get));
  serve();
}

void GetRequests::serve() {
  QueueState& state = queue_.state();
  while (!waiting_.empty() && !state.settings->passive && !queue_.is_reordering()) {
    Request get = std::move(waiting_.front());
    waiting_.pop_front();
    if (!try_answer(get)) {
      waiting_.push_front(std::move(get));
      state.waits = true;
      return;
    }
  }
}

void GetRequests::forget(HolderId first, HolderId end) {
  std::erase_if(waiting_,
                [&](const Request& get) { return get.holder >= first && get.holder < end; });
}

std::list<GetRequests::Request> GetRequests::take_all() { return std::exchange(waiting_, {}); }

bool GetRequests::try_answer(Request& get) {
  using Step = Departures::Step;
  QueueState& state = queue_.state();
  Departures& departures = queue_.departures();
  if (!get.has_checked_length && departures.enforce_length() == Step::bound) return false;
  get.has_checked_length = true;
  if (const AwaitedNodes* awaited = queue_.awaited_if_any();
      awaited && awaited->delays_deliveries())
    return false;
  GetResult result;
  // A message with a TTL of 0 can go only to a consumer, never to basic.get.
  if (departures.ttl_active() && queue_.consumers().next() == nullptr) departures.end_grace();
  if (departures.ttl_active() && !state.ledger.failed() && departures.expire_heads() != Step::done)
    return false;  // the head now may be delivered
  Choice choice;
  // No client waits for a message that cannot be read. Neither does it wait for the gate, because
  // its channel could acknowledge nothing meanwhile.
  if (!state.ready.empty() && !state.ledger.failed() && state.gate.admits_get()) {
    RosterKeeper(queue_).enter_holder(get.holder);
    choice = choose_for_request(queue_, get);
  }
  if (choice.waits) return false;
  if (choice.run == nullptr) {
    // The answer implies that x-expires has restarted, so this member must still be the leader.
    if (state.settings->expires_ms && !state.ledger.may_leave()) return false;
    ++state.counters().get_empty;
    get.done(result);
    return true;
  }
  const BlockRef block = choice.run->block;
  const CountedDelivery d(choice.delivery(get.holder, block), state);
  Held held = check_out(state, choice);
  held.auto_ack = get.no_ack;
  held.by_get = true;
  if (!get.no_ack) ++state.counters().get;
  state.unready.hold(get.holder, held, MessageState::ready);
  result.delivery = d;
  if (departures.ttl_active())
    departures.expire_heads();  // expired messages are not counted as remaining
  result.remaining = static_cast<std::uint32_t>(std::min<std::uint64_t>(state.ready.count(), ~0U));
  if (departures.ttl_active() && !state.ready.empty())
    state.wants_pump = true;  // the next head may have expired already
  get.done(result);
  return true;
}

}  // namespace warren::broker
