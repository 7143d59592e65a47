#pragma once
// Counts the consumers of this node by queue and habit. While one of them needs the former
// arguments of its queue, their time of use is kept current. Owner: the broker's thread.

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "cluster/metadata/walk.h"
#include "node/broker/alteration/consumer_habits.h"

namespace warren::broker {

class Broker;

/// The number of a queue's consumers that have each habit.
using HabitCounts = std::map<ConsumerHabit, std::uint64_t>;

DeclarationRules declaration_rules(const Broker& broker);

class HabitCensus {
  using Counts = std::map<std::pair<metadata::QueueUid, ConsumerHabit>, std::uint64_t>;

 public:
  /// Keeps one consumer in the census. It may outlive the census.
  class Entry {
   public:
    Entry(std::shared_ptr<Counts> counts, Counts::iterator place);
    ~Entry();
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    const ConsumerHabit& habit() const { return place_->first.second; }

   private:
    std::shared_ptr<Counts> counts_;
    Counts::iterator place_;
  };

  explicit HabitCensus(Broker& broker) : broker_(broker) {}

  /// Returns null for a consumer that no alteration could refuse.
  std::unique_ptr<Entry> add(const metadata::QueueDef& queue, const ConsumerHabit& habit);
  HabitCounts counts_of(metadata::QueueUid queue) const;

  /// To be called when a queue has been altered. The next ticks look at its consumers.
  void watch(const metadata::QueueDef& queue);
  void tick();

 private:
  /// Returns false if no consumer needs the queue's former arguments.
  bool record_uses(metadata::QueueUid uid);

  Broker& broker_;
  std::shared_ptr<Counts> counts_{std::make_shared<Counts>()};
  std::map<metadata::QueueUid, Millis> watched_;  ///< the steady time of each queue's next look
  metadata::Walk<metadata::QueueUid> walk_;
};

}  // namespace warren::broker
