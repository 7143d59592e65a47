#include "node/broker/turn/client_turns.h"

#include <utility>

namespace warren::broker {

namespace {

/// A job that writes to a client pays as much as the flush does, so the flushes keep up with it.
constexpr WorkUnits kClientFlushCost = 6 * kMicrosecondOfWork;
constexpr WorkUnits kAlarmNoticeCost = 8 * kMicrosecondOfWork;
/// The channels and consumers of the client pay for themselves.
constexpr WorkUnits kClientEndCost = 50 * kMicrosecondOfWork;

}  // namespace

ClientTurns::ClientTurns(WorkLine& work, const Clients& clients)
    : work_(work),
      clients_(clients),
      alarm_walk_(work, clients, kAlarmNoticeCost,
                  [](Client* client) { client->alarm_changed(); }) {
  work.serve(WorkLane::answers, [this] { return flush_first(answers_); });
  work.serve(WorkLane::flushes, [this] { return flush_first(flushes_); });
}

void ClientTurns::flush_soon(Client& client) {
  client.touched = true;
  if (!work_.is_running()) {
    answers_.push_back(client.id());
    return work_.wake(WorkLane::answers);
  }
  flushes_.push_back(client.id());
  work_.budget().pay(kClientFlushCost);
  work_.wake(WorkLane::flushes);
}

bool ClientTurns::flush_first(std::deque<std::uint64_t>& waiting) {
  const std::uint64_t id = waiting.front();
  waiting.pop_front();
  if (const auto found = clients_.find(id); found != clients_.end()) {
    Client& client = *found->second;
    const bool is_ending = client.debts.is_waiting();
    client.touched = false;
    client.flush();
    if (is_ending && clients_.contains(id)) client.debts.review();
    work_.budget().pay(kClientFlushCost);
  }
  return !waiting.empty();
}

void ClientTurns::end_soon(Client& client, std::function<void()> end) {
  if (client.is_leaving) {
    auto& waiting = ends_.at(client.id());
    waiting = [first = std::move(waiting), second = std::move(end)] {
      first();
      second();
    };
    return;
  }
  // A login that is under way must not complete, and a client within this node has no socket whose
  // driver would call end_now().
  if ((ends_.empty() && work_.budget().has_room()) || client.peer().known ||
      client.info().state < ClientState::running) {
    end();
    return work_.budget().pay(kClientEndCost);
  }
  client.is_leaving = true;
  ends_.emplace(client.id(), std::move(end));
  if (!std::exchange(has_end_task_, true)) work_.add([this] { return end_some(); });
}

void ClientTurns::close_soon(Client& client, CloseReason reason, const std::string& text) {
  if (!client.is_leaving) end_soon(client, [&client, reason, text] { client.close(reason, text); });
}

void ClientTurns::end(std::uint64_t id) {
  const auto waiting = ends_.extract(id);
  const auto found = clients_.find(id);
  if (waiting.empty() || found == clients_.end()) return;
  found->second->is_leaving = false;
  waiting.mapped()();
  work_.budget().pay(kClientEndCost);
}

void ClientTurns::end_next() {
  if (!ends_.empty()) end(ends_.begin()->first);
}

bool ClientTurns::end_some() {
  while (!ends_.empty() && work_.budget().has_room()) end_next();
  has_end_task_ = !ends_.empty();
  return has_end_task_;
}

}  // namespace warren::broker
