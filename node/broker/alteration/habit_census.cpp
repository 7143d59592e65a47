#include "node/broker/alteration/habit_census.h"

#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

DeclarationRules declaration_rules(const Broker& broker) {
  return {broker.catalogue(), broker.options().default_queue_type,
          broker.options().relaxed_redeclaration};
}

HabitCensus::Entry::Entry(std::shared_ptr<Counts> counts, Counts::iterator place)
    : counts_(std::move(counts)), place_(place) {
  ++place_->second;
}

HabitCensus::Entry::~Entry() {
  if (--place_->second == 0) counts_->erase(place_);
}

std::unique_ptr<HabitCensus::Entry> HabitCensus::add(const metadata::QueueDef& queue,
                                                     const ConsumerHabit& habit) {
  if (queue.exclusive || habit == ConsumerHabit()) return nullptr;
  watch(queue);
  return std::make_unique<Entry>(counts_, counts_->try_emplace({queue.uid, habit}).first);
}

HabitCounts HabitCensus::counts_of(metadata::QueueUid queue) const {
  HabitCounts found;
  for (auto at = counts_->lower_bound({queue, {}});
       at != counts_->end() && at->first.first == queue; ++at)
    found.emplace(at->first.second, at->second);
  return found;
}

void HabitCensus::watch(const metadata::QueueDef& queue) {
  if (!queue.former.empty()) watched_[queue.uid] = 0;
}

void HabitCensus::tick() {
  constexpr std::size_t kQueuesPerTick = 128;
  constexpr Millis kLookIntervalMs = 10'000;
  const Millis now = broker_.steady_ms();
  std::vector<metadata::QueueUid> due;
  const auto collect = [&](metadata::QueueUid uid, Millis at) {
    if (at <= now) due.push_back(uid);
  };
  if (!walk_.some(watched_, kQueuesPerTick, collect)) walk_ = {};
  for (const metadata::QueueUid uid : due)
    if (record_uses(uid))
      watched_[uid] = now + kLookIntervalMs;
    else
      watched_.erase(uid);
}

bool HabitCensus::record_uses(metadata::QueueUid uid) {
  const metadata::QueueDef* listed = broker_.catalogue().find_queue(uid);
  if (listed == nullptr) return false;
  // A record can change the catalogue at once.
  std::vector<metadata::FormerArguments> used;
  for (const auto& [habit, count] : counts_of(uid))
    for (const metadata::FormerArguments* former :
         {former_needed_to_declare(*listed, habit, declaration_rules(broker_)),
          former_needed_to_consume(*listed, habit)})
      if (former != nullptr)
        used.push_back({former->type, {}, former->replaced_ms, former->last_used_ms});
  for (const metadata::FormerArguments& former : used)
    broker_.totals.redeclarations.note_use(broker_, uid, former);
  return !used.empty();
}

}  // namespace warren::broker
