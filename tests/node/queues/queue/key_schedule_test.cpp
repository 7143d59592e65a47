// Compares the choice of the next message with a model that searches all messages each time.
#include "node/queues/queue/keys/key_schedule.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "base/prng.h"

namespace warren::broker::test {
namespace {

using PlaceKind = KeySchedule::Place::Kind;

struct KeyModel {
  struct Item {
    std::string key;
    unsigned level{0};
    KeySchedule::Place place;
  };

  bool may_go(Position p, HolderId holder) const {
    const Item& item = items.at(p);
    if (item.place.kind != PlaceKind::ready) return false;
    if (item.key.empty()) return true;
    std::multiset<HolderId> in_work;
    for (const auto& [position, other] : items) {
      if (other.key != item.key) continue;
      if (other.place.kind == PlaceKind::held)
        in_work.insert(other.place.holder);
      else if (other.place.kind != PlaceKind::ready || position < p)
        return false;
    }
    for (const Item& other : uncommitted)
      if (other.key == item.key) in_work.insert(other.place.holder);
    return in_work.size() < window && in_work.count(holder) == in_work.size();
  }
  Position next_for(HolderId holder) const {
    Position best = 0;
    for (const auto& [p, item] : items)
      if ((best == 0 || item.level > items.at(best).level) && may_go(p, holder)) best = p;
    return best;
  }

  std::uint32_t window{1};
  std::map<Position, Item> items{};
  std::deque<Item> uncommitted{};
};

Position offered_to(const KeySchedule& schedule, HolderId holder) {
  return schedule.next_for(holder).value_or(KeySchedule::Offer()).position;
}

class KeyScheduleRun {
 public:
  static constexpr HolderId kHolders = 3;

  explicit KeyScheduleRun(std::uint64_t seed)
      : random_(seed), model_{static_cast<std::uint32_t>(1 + seed % 3)}, schedule_(model_.window) {}

  void step() {
    switch (random_.below(6)) {
      case 0: return add();
      case 1:
      case 2: return deliver(1 + random_.below(kHolders));
      case 3: return commit(random_.below(model_.uncommitted.size() + 1));
      default: return change_one();
    }
  }
  void compare() const {
    for (HolderId holder = 1; holder <= kHolders; ++holder)
      ASSERT_EQ(offered_to(schedule_, holder), model_.next_for(holder));
    std::set<std::string> keys;
    for (const auto& [p, item] : model_.items) keys.insert(item.key);
    for (const auto& item : model_.uncommitted) keys.insert(item.key);
    keys.erase("");
    ASSERT_EQ(schedule_.keys(), keys.size());
    ASSERT_EQ(schedule_.messages(), model_.items.size());
  }
  int deliveries() const { return deliveries_; }

 private:
  void add() {
    const auto& item = model_.items[++last_] = {
        std::string(random_.below(4), 'k'), static_cast<unsigned>(random_.below(2)), {}};
    schedule_.add({last_, item.key, item.level}, item.place);
  }
  void move(Position p, KeySchedule::Place place) {
    model_.items.at(p).place = place;
    schedule_.move(p, place);
  }
  void deliver(HolderId holder) {
    const Position p = model_.next_for(holder);
    if (p == 0) return;
    move(p, {PlaceKind::held, holder});
    ++deliveries_;
  }
  void commit(std::size_t count) {
    for (; count > 0; --count) model_.uncommitted.pop_front();
    while (!schedule_.commit(schedule_.removals() - model_.uncommitted.size(), 1)) {
    }
  }
  void change_one() {
    if (model_.items.empty()) return;
    const auto at = std::next(model_.items.begin(),
                              static_cast<std::ptrdiff_t>(random_.below(model_.items.size())));
    const std::uint64_t choice = random_.below(12);
    if (choice == 0) return move(at->first, {PlaceKind::retrying});
    if (choice == 1) return move(at->first, {PlaceKind::withheld});
    if (choice < 6) return move(at->first, {});
    const bool is_logged = choice != 6;
    if (is_logged && at->second.place.kind == PlaceKind::held && !at->second.key.empty())
      model_.uncommitted.push_back(at->second);
    schedule_.remove(at->first, is_logged);
    model_.items.erase(at);
  }

  Prng random_;
  KeyModel model_;
  KeySchedule schedule_;
  Position last_{0};
  int deliveries_{0};
};

TEST(KeyScheduleTest, ChoosesAsTheModelDoes) {
  for (std::uint64_t seed = 1; seed <= 90; ++seed) {
    KeyScheduleRun run(seed);
    for (int step = 0; step < 600; ++step) {
      run.step();
      ASSERT_NO_FATAL_FAILURE(run.compare()) << "seed " << seed << ", step " << step;
    }
    EXPECT_GT(run.deliveries(), 10) << "seed " << seed;
  }
}

TEST(KeyScheduleTest, AKeyThatSeveralHoldersHaveWaitsForAllOfThem) {
  KeySchedule schedule(10);
  schedule.add({1, "a"}, {PlaceKind::held, 1});
  schedule.add({2, "a"}, {PlaceKind::held, 2});
  schedule.add({3, "a"}, {});
  schedule.remove(2, false);
  EXPECT_EQ(offered_to(schedule, 2), 0U);
  schedule.remove(1, false);
  EXPECT_EQ(offered_to(schedule, 2), 3U);
}

TEST(KeyScheduleTest, AClientKeepsItsWindowUnderANewHolder) {
  KeySchedule schedule(3);
  for (const Position p : {1, 2}) schedule.add({p, "a"}, {PlaceKind::held, 1});
  schedule.add({3, "a"}, {});
  for (const Position p : {1, 2}) schedule.move(p, {PlaceKind::held, 2});
  EXPECT_EQ(offered_to(schedule, 1), 0U);
  EXPECT_EQ(offered_to(schedule, 2), 3U);
}

TEST(KeyScheduleTest, ASurveyInStepsFindsTheLargestAndTheOldestKeys) {
  KeySchedule schedule(1);
  Position p = 0;
  for (int key = 1; key <= 30; ++key)
    for (int n = 0; n < key; ++n) schedule.add({++p, std::to_string(key), 0, key}, {});
  schedule.move(1, {PlaceKind::held, 7});
  KeySurvey survey{.limit = 2};
  int steps = 1;
  while (!schedule.survey(survey, 4)) ++steps;
  EXPECT_EQ(steps, 8);
  ASSERT_EQ(survey.largest.size(), 2U);
  ASSERT_EQ(survey.oldest.size(), 2U);
  EXPECT_EQ(survey.largest[0].key + " " + survey.largest[1].key, "30 29");
  EXPECT_EQ(survey.oldest[0].key + " " + survey.oldest[1].key, "2 3");
  EXPECT_EQ(survey.oldest[1].oldest_arrived_ms, 3);
}

}  // namespace
}  // namespace warren::broker::test
