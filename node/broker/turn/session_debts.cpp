#include "node/broker/turn/session_debts.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/turn/debts.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/awaited_ends.h"
#include "node/broker/memory/client_rooms.h"

namespace warren::broker {

namespace {

/// The node's own work always ends, so this limit only guards against a defect.
constexpr Millis kOwnWorkPatienceMs = 600'000;

constexpr Debts::Kind kSessionWorkDebt{"unfinished settlements or requests", kOwnWorkPatienceMs};
constexpr Debts::Kind kConsumerReleaseDebt{"releases of consumers", kOwnWorkPatienceMs};
constexpr Debts::Kind kExclusiveDeletionDebt{"deletions of exclusive queues", 30'000};
constexpr Debts::Kind kAwaitedEndsDebt{"deletions of auto-delete queues", Debts::kEndless};
constexpr Debts::Kind kInputBehindTurnDebt{"bytes of input", kOwnWorkPatienceMs};
constexpr Debts::Kind kInputBehindStorageDebt{"bytes of input that waited for flow control",
                                              15'000};
constexpr Debts::Kind kInputBehindRequestDebt{
    "bytes of input that waited for a request, a queue or memory", 5'000};
constexpr Debts::Kind kBlockedInputDebt{
    "bytes of input that an alarm, a held queue, a rate quota or an outage had blocked", 0};
/// A request has a time limit of its own.
constexpr Debts::Kind kKeptInputDebt{
    "bytes of input that waited for an alarm, a held queue, a quota or an outage", Debts::kEndless};

/// Input that is stuck at this many ticks in a row has waited for 0.5 to 1 s.
constexpr std::uint8_t kLateInputTicks = 2;

}  // namespace

enum class SessionDebts::Obstacle : std::uint8_t { turn, storage, request, blocked, passing };

struct SessionDebts::State {
  Debts debts;
  std::vector<CountInput> drivers;
  std::vector<Done> waiters;
  std::map<std::uint16_t, std::shared_ptr<AwaitedEnds>> ends;  ///< by channel; each has a limit
  Token place;  ///< among the sessions that outstay their peers
  std::uint32_t work{0};
  bool is_listed{false};  ///< `debts` has its entries
  bool awaits_deletion{false};
  bool watches_releases{false};
  bool has_abandoned_ends{false};
};

SessionDebts::SessionDebts(Client& client) : client_(client) {}

SessionDebts::~SessionDebts() = default;

SessionDebts::State& SessionDebts::state() {
  if (!state_) state_ = std::make_shared<State>();
  return *state_;
}

SessionDebts::Token SessionDebts::begin_work() {
  ++state().work;
  return {&client_, [&client = client_, weak = std::weak_ptr(state_)](const void*) {
            const auto alive = weak.lock();
            if (alive && --alive->work == 0) client.broker().clients().touch(client);
          }};
}

bool SessionDebts::has_work() const { return state_ && state_->work != 0; }

void SessionDebts::set_awaits_deletion(bool awaits) {
  if (awaits || state_) state().awaits_deletion = awaits;
  if (!awaits) review();
}

void SessionDebts::await_end_of_queue(std::uint16_t channel, std::uint64_t uid) {
  Broker& broker = client_.broker();
  if ((state_ && state_->has_abandoned_ends) || !AwaitedEnds::is_worth_awaiting(broker, uid))
    return;
  std::shared_ptr<AwaitedEnds>& ends = state().ends[channel];
  if (!ends)
    ends = std::make_shared<AwaitedEnds>(broker, [this, channel](const Debts::List& given_up) {
      report("a channel of connection", Debts::describe(given_up));
      state_->ends.erase(channel);
      client_.broker().clients().touch(client_);
    });
  ends->add(uid);
}

bool SessionDebts::awaits_queues(std::uint16_t channel) const {
  return state_ && state_->ends.contains(channel);
}

void SessionDebts::when_queues_ended(std::uint16_t channel, Done done) {
  if (!awaits_queues(channel)) return done();
  state_->ends.at(channel)->then(std::move(done));
}

std::uint64_t SessionDebts::awaited_ends() const {
  return state_->has_abandoned_ends ? 0 : state_->ends.size();
}

void SessionDebts::abandon_ends() {
  if (!state_ && client_.releases.empty()) return;
  state().has_abandoned_ends = true;
  for (const auto& [channel, ends] : state_->ends) ends->abandon();
}

void SessionDebts::abandon_deletions() {
  abandon_ends();
  set_awaits_deletion(false);
}

void SessionDebts::when_channel_paid(std::uint16_t channel, Done done) {
  client_.releases.then(
      [this, channel, done = std::move(done)] { when_queues_ended(channel, done); });
}

void SessionDebts::report(const std::string& what_ends, const std::string& given_up) const {
  if (given_up.empty()) return;
  client_.broker().log().warning(LogArea::connection, "{} {} ends, and gives up {}", what_ends,
                                 client_.name(), given_up);
}

/// Order: over() comes first, because it holds while the protocol is being destroyed.
bool SessionDebts::is_running() const {
  return !client_.over() && client_.info().state == ClientState::running;
}

SessionDebts::Obstacle SessionDebts::obstacle() const {
  const WaitReason reason = wait_reason_of(client_);
  if (client_.is_input_void()) return Obstacle::blocked;
  const bool stays = state_->place != nullptr;
  if (reason == WaitReason::alarm || reason == WaitReason::rate_quota ||
      reason == WaitReason::held_queue ||
      client_.broker().clients().rooms().requests().has_request_of(client_.id()))
    return stays ? Obstacle::passing : Obstacle::blocked;
  if (reason == WaitReason::body_memory) return Obstacle::request;
  if (stays || reason == WaitReason::turn ||
      (reason == WaitReason::none && (has_work() || !client_.releases.empty())))
    return Obstacle::turn;
  return reason == WaitReason::in_flight || reason == WaitReason::fair_share ? Obstacle::storage
                                                                             : Obstacle::request;
}

void SessionDebts::count_consuming_channels(int change) {
  consuming_channels_ = static_cast<std::uint16_t>(consuming_channels_ + change);
}

/// A consumer may be the single active one, whose queue must shrink before an alarm can end.
bool SessionDebts::may_outstay_peer() {
  ClientTable& clients = client_.broker().clients();
  bool is_needed = !is_running() || client_.is_input_void() || consuming_channels_ != 0 ||
                   clients.has_exclusive_queues(client_.id());
  client_.each_channel([&is_needed](const ChannelInfo& channel) {
    is_needed |= channel.unacked != 0 || channel.acks_uncommitted != 0;
  });
  Token& place = state().place;
  if (is_needed)
    place.reset();
  else if (!place)
    place = clients.rooms().take_place_of_departed(memory_bytes_of(client_));
  return place != nullptr;
}

bool SessionDebts::outstay_peer() {
  if (may_outstay_peer()) return true;
  if (!is_running() || client_.is_input_void()) return false;
  for (Holdings& holdings : holdings_) holdings.give_up();
  client_.broker().clients().delete_exclusive_queues(client_.id(), [] {});
  return may_outstay_peer();
}

std::uint64_t SessionDebts::input_bytes() const {
  if (!has_peer_left_ || !is_running()) return 0;
  std::uint64_t bytes = client_.waiting_input();
  for (const CountInput& count : state_->drivers) bytes += count();
  return bytes;
}

void SessionDebts::end_input(CountInput count, Done done) {
  state().drivers.push_back(std::move(count));
  has_peer_left_ = true;
  abandon_ends();
  if (input_bytes() != 0) may_outstay_peer();
  is_running() ? when_paid(std::move(done)) : done();
}

bool SessionDebts::is_input_late() const {
  return has_peer_left_ && stuck_ticks_ == kLateInputTicks;
}

bool SessionDebts::is_clear() const {
  return client_.releases.empty() &&
         (!state_ || (!state_->awaits_deletion && awaited_ends() == 0 &&
                      !(has_work() && is_running()) && input_bytes() == 0));
}

void SessionDebts::list_debts() {
  Debts& debts = state_->debts;
  debts.add(kSessionWorkDebt, [this] { return has_work() && is_running() ? state_->work : 0U; });
  debts.add(kConsumerReleaseDebt, [this] { return client_.releases.empty() ? 0U : 1U; });
  debts.add(kExclusiveDeletionDebt, [this] { return state_->awaits_deletion ? 1U : 0U; });
  debts.add(kAwaitedEndsDebt, [this] { return awaited_ends(); });
  const auto add_input = [&](const Debts::Kind& kind, Obstacle behind) {
    debts.add(kind, [this, behind] {
      return has_peer_left_ && is_running() && obstacle() == behind ? input_bytes() : 0;
    });
  };
  add_input(kInputBehindTurnDebt, Obstacle::turn);
  add_input(kInputBehindStorageDebt, Obstacle::storage);
  add_input(kInputBehindRequestDebt, Obstacle::request);
  add_input(kBlockedInputDebt, Obstacle::blocked);
  add_input(kKeptInputDebt, Obstacle::passing);
}

void SessionDebts::when_paid(Done done) {
  if (!is_waiting() && is_clear()) return done();
  state().waiters.push_back(std::move(done));
  if (is_waiting()) return review();
  if (!std::exchange(state_->is_listed, true)) list_debts();
  begin_wait();
}

/// A session keeps its deliveries for as long as its patience lasts, because its input may settle
/// them. It then gives them up instead of that input.
void SessionDebts::begin_wait() {
  state_->debts.wait(client_.broker().steady_ms(), 0, [this](const Debts::List& given_up) {
    if (input_bytes() != 0 && !state_->place && outstay_peer()) return begin_wait();
    report("connection", Debts::describe(given_up));
    for (const Done& waiter : std::exchange(state_->waiters, {})) waiter();
  });
  watch_releases();
}

bool SessionDebts::is_waiting() const { return state_ && state_->debts.is_waiting(); }

void SessionDebts::review() {
  if (!is_waiting()) return;
  state_->debts.review(client_.broker().steady_ms());
  watch_releases();
}

void SessionDebts::watch_releases() {
  if (!is_waiting() || client_.releases.empty() || std::exchange(state_->watches_releases, true))
    return;
  client_.releases.then([this] {
    state_->watches_releases = false;
    review();
  });
}

void SessionDebts::tick() {
  const auto waiting =
      static_cast<std::uint32_t>(std::min<std::size_t>(client_.waiting_input(), UINT32_MAX));
  const bool has_advanced = waiting < std::exchange(waiting_at_tick_, waiting);
  const bool is_kept = input_bytes() != 0 && may_outstay_peer() && obstacle() == Obstacle::passing;
  if (!is_input_late()) {
    const bool is_stuck =
        is_kept || (waiting != 0 && !has_advanced && !has_work() && client_.releases.empty() &&
                    wait_reason_of(client_) == WaitReason::none);
    if (!is_stuck)
      stuck_ticks_ = 0;
    else if (stuck_ticks_ < kLateInputTicks)
      ++stuck_ticks_;
  }
  if (state_)
    for (const auto& [channel, ends] : state_->ends) ends->review_soon();
  review();
}

}  // namespace warren::broker
