#include "base/lazy_container.h"

#include <gtest/gtest.h>

#include <boost/container/deque.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace warren {
namespace {

TEST(LazyContainer, TakesOnePointer) {
  EXPECT_EQ(sizeof(LazyContainer<boost::container::deque<int>>), sizeof(void*));
}

TEST(LazyContainer, IsReadAndErasedFromWhileItIsEmpty) {
  LazyContainer<std::map<int, std::string>> map;
  EXPECT_TRUE(map.empty());
  EXPECT_EQ(map.size(), 0U);
  EXPECT_EQ(map.begin(), map.end());
  EXPECT_EQ(map.find(1), map.end());
  EXPECT_EQ(map.lower_bound(1), map.end());
  EXPECT_FALSE(map.contains(1));
  EXPECT_EQ(map.erase(1), 0U);
  EXPECT_EQ(map.erase(map.begin(), map.end()), map.end());
  EXPECT_EQ(map.erase_if([](const auto&) { return true; }), 0U);
  for (const auto& entry : map) ADD_FAILURE() << entry.first;
}

TEST(LazyContainer, IsTheContainerOnceItHoldsSomething) {
  LazyContainer<std::map<int, std::string>> map, other;
  map[2] = "two";
  map.emplace(1, "one");
  EXPECT_TRUE(other.empty());  // the shared empty container was not modified
  EXPECT_EQ(map.begin()->second, "one");
  EXPECT_EQ(map.find(2)->second, "two");
  EXPECT_EQ(map.erase(1), 1U);
  EXPECT_EQ(map.size(), 1U);
  EXPECT_EQ(map.erase(map.find(2)), map.end());
  EXPECT_TRUE(map.empty());
}

TEST(LazyContainer, CopiesWhatItHolds) {
  LazyContainer<std::vector<int>> from;
  from.push_back(7);
  LazyContainer<std::vector<int>> to = from;
  to.push_back(8);
  EXPECT_EQ(from.size(), 1U);
  EXPECT_EQ(to.back(), 8);
  to = from;
  EXPECT_TRUE(to == from);
  from.clear();
  EXPECT_FALSE(to == from);
  EXPECT_TRUE(from == LazyContainer<std::vector<int>>());
}

TEST(LazyContainer, GivesWhatItHeldWhenItIsExchanged) {
  LazyContainer<boost::container::deque<std::unique_ptr<int>>> queue;
  queue.push_back(std::make_unique<int>(3));
  int sum = 0;
  for (const auto& each : std::exchange(queue, {})) sum += *each;
  EXPECT_EQ(sum, 3);
  EXPECT_TRUE(queue.empty());
}

TEST(LazyContainer, RestsOnlyWhenItIsEmpty) {
  LazyContainer<std::set<int>> set;
  set.insert(1);
  const int* kept = &*set.begin();
  set.rest();
  EXPECT_EQ(&*set.begin(), kept);
  LazyContainer<std::vector<int>> list;
  list.push_back(1);
  list.own().pop_back();
  EXPECT_GT(list.own().capacity(), 0U);
  list.rest();
  EXPECT_EQ(list.own().capacity(), 0U) << "a new one";
}

}  // namespace
}  // namespace warren
