#pragma once
// An amount of memory that all queues of a migration share. Pure.

#include <cstddef>

namespace warren::migration {

struct ByteBudget {
  const std::size_t limit;
  std::size_t used{0};

  bool is_exhausted() const { return used >= limit; }
};

/// The bytes that one object uses. They return to the budget, which outlives it, at its end.
class BudgetShare {
 public:
  explicit BudgetShare(ByteBudget& budget) : budget_(budget) {}
  ~BudgetShare() { resize(0); }
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;

  const ByteBudget& budget() const { return budget_; }
  std::size_t size() const { return size_; }
  void resize(std::size_t size) {
    budget_.used = budget_.used - size_ + size;
    size_ = size;
  }

 private:
  ByteBudget& budget_;
  std::size_t size_{0};
};

}  // namespace warren::migration
