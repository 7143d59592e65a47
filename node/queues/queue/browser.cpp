#include "node/queues/queue/browser.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "node/message/group_key.h"
#include "node/queues/queue/delivery/checkout.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

namespace {

MessageGroups* groups_of(Dispatcher* dispatcher) {
  return dispatcher == nullptr ? nullptr : dispatcher->state().groups.get();
}

void add_consumer(Dispatcher& dispatcher, KeyReport& key) {
  const Holder* const holder = dispatcher.unready().holders().find(key.holder);
  if (key.unacknowledged != 0 && holder != nullptr && holder->consumer != nullptr)
    key.consumer = holder->consumer->spec;
}

bool holds_position(Dispatcher& dispatcher, HolderId id, Position p) {
  const Holder* const holder = dispatcher.unready().holders().find(id);
  bool there = false;
  if (holder != nullptr) holder->held.each_in(p, p + 1, [&](const Held&) { there = true; });
  return there;
}

}  // namespace

Peeked Browser::peek(std::uint64_t n, const Show& show) {
  if (dispatcher_ == nullptr) return Peeked::none;
  dispatcher_->catch_up();
  const ReadyIndex& ready = dispatcher_->state().ready;
  Peeked peeked = Peeked::none;
  if (n != 0 && n <= std::min(dispatcher_->depth().ready, ready.count())) {
    const ReadyIndex::Head at = ready.nth(n);
    peeked = show_message(dispatcher_->state(), at.first, at.returned, show);
  }
  after_();
  return peeked;
}

Peeked Browser::look(Position from, const Show& show) {
  if (dispatcher_ == nullptr) return Peeked::none;
  dispatcher_->catch_up();
  const auto at = dispatcher_->state().ready.next_from(from);
  const Peeked looked =
      at ? show_message(dispatcher_->state(), at->first, at->returned, show) : Peeked::none;
  after_();
  return looked;
}

std::optional<Position> Browser::next_ready(Position from) const {
  const auto at =
      dispatcher_ == nullptr ? std::nullopt : dispatcher_->state().ready.next_from(from);
  return at ? std::optional(at->first) : std::nullopt;
}

std::vector<HeldBy> Browser::held_from(Position from, std::size_t most) const {
  if (dispatcher_ == nullptr) return {};
  std::map<Position, HeldBy> first;
  for (const auto& [id, holder] : dispatcher_->unready().holders().all())
    holder.held.each_from(from, [&, id = id, &holder = holder](const Held& held) {
      if (first.size() == most && held.position > first.rbegin()->first) return false;
      first[held.position] = {held.position, id,
                              holder.consumer == nullptr ? nullptr : &holder.consumer->spec};
      if (first.size() > most) first.erase(std::prev(first.end()));
      return true;
    });
  std::vector<HeldBy> out;
  out.reserve(first.size());
  for (const auto& [position, held] : first) out.push_back(held);
  return out;
}

Peeked Browser::look_at_held(const HeldBy& held, const Show& show) {
  if (dispatcher_ == nullptr || !holds_position(*dispatcher_, held.holder, held.position))
    return Peeked::none;
  return show_message(dispatcher_->state(), held.position, false, show);
}

Peeked Browser::take(HolderId holder, Position p, const Show& taken) {
  if (dispatcher_ == nullptr || !gives_) return Peeked::none;
  const Peeked took = dispatcher_->take(holder, p, taken);
  after_();
  return took;
}

void Browser::settle(HolderId holder, Position p, bool removes) {
  if (dispatcher_ == nullptr) return;
  QueueHistory& history = dispatcher_->state().history();
  const std::uint64_t before = history.counters.ack;
  dispatcher_->settle(holder, {&p, 1}, removes ? Settle::ack : Settle::unseen);
  history.operator_acks += history.counters.ack - before;
  after_();
}

void Browser::with_delay_schedule(const std::function<void(DelaySchedule&)>& use) {
  DelaySchedule* schedule = gives_ ? dispatcher_->enqueuer().delayed() : nullptr;
  if (schedule == nullptr) return;
  use(*schedule);
  after_();
}

bool Browser::has_received(metadata::QueueUid source, Position p) const {
  const Transfers* transfers =
      dispatcher_ == nullptr ? nullptr : dispatcher_->state().ledger.repeats().transfers();
  return transfers != nullptr && transfers->has_position(source, p);
}

bool Browser::is_being_committed(Position p) const {
  return dispatcher_ != nullptr && holds_position(*dispatcher_, kCommitHolder, p);
}

bool Browser::report_look_ahead(LookAheadReport& report) const {
  const MessageGroups* const groups = groups_of(dispatcher_);
  if (groups == nullptr) return false;
  const KeySchedule& schedule = groups->schedule();
  QueueStats stats;
  dispatcher_->fill(stats);
  const std::uint64_t unread = stats.ready + stats.unacked -
                               dispatcher_->unready().count<MessageState::dying>() -
                               schedule.messages();
  report = {schedule.keys(), schedule.messages(), unread, unread != 0 && groups->is_full(),
            schedule.likely_largest()};
  report.has_free = schedule.has_free_offer();
  report.tally = groups->tally();
  report.group_by = group_by_text(groups->grouping().by);
  if (report.largest) add_consumer(*dispatcher_, *report.largest);
  return true;
}

void Browser::read_keys() {
  MessageGroups* const groups = groups_of(dispatcher_);
  if (groups == nullptr) return;
  groups->read_all();
  after_();
}

bool Browser::is_reading_keys() const {
  const MessageGroups* const groups = groups_of(dispatcher_);
  return groups != nullptr && groups->is_reading_all();
}

bool Browser::survey_keys(KeySurvey& survey) const {
  constexpr std::size_t kKeysPerStep = 1024;
  const MessageGroups* const groups = groups_of(dispatcher_);
  if (groups == nullptr) return true;
  if (!groups->schedule().survey(survey, kKeysPerStep)) return false;
  for (auto* const list : {&survey.largest, &survey.oldest})
    for (KeyReport& key : *list) add_consumer(*dispatcher_, key);
  return true;
}

}  // namespace warren::broker
