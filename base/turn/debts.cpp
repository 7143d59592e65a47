#include "base/turn/debts.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace warren {
namespace {

constexpr Millis kLongestDebtReviewPauseMs = 1'000;

}  // namespace

std::uint64_t Debts::Entry::amount() const {
  return tokens ? static_cast<std::uint64_t>(tokens.use_count() - 1) : measure();
}

void Debts::add(const Kind& kind, Measure measure) {
  entries_.push_back({&kind, std::move(measure), nullptr});
}

Debts::Token Debts::incur(const Kind& kind) {
  for (const Entry& entry : entries_)
    if (entry.kind == &kind && entry.tokens) return entry.tokens;
  entries_.push_back({&kind, nullptr, std::make_shared<const char>()});
  return entries_.back().tokens;
}

bool Debts::is_clear() const {
  return std::ranges::all_of(entries_, [](const Entry& entry) { return entry.amount() == 0; });
}

Debts::List Debts::owed() const {
  List debts;
  for (const Entry& entry : entries_)
    if (const std::uint64_t amount = entry.amount(); amount != 0)
      debts.push_back({entry.kind, amount});
  return debts;
}

std::string Debts::describe(const List& debts) {
  std::string text;
  for (const Owed& debt : debts) {
    if (!text.empty()) text += ", ";
    text.append(std::to_string(debt.amount)).append(debt.amount == 1 ? " of the " : " ");
    text.append(debt.kind->name);
  }
  return text;
}

void Debts::wait(Millis now, Millis limit_ms, Done done) {
  WARREN_ASSERT(!is_waiting());
  done_ = std::move(done);
  limit_ms_ = limit_ms;
  waited_ms_ = 0;
  reviewed_at_ = now;
  for (Entry& entry : entries_) entry.last_amount = 0;
  review(now);
}

void Debts::review(Millis now, Millis grace_ms) {
  if (!is_waiting()) return;
  waited_ms_ += std::min(now - std::exchange(reviewed_at_, now), kLongestDebtReviewPauseMs);
  bool is_patient = false;
  for (Entry& entry : entries_) {
    const std::uint64_t amount = entry.amount();
    const std::uint64_t before = std::exchange(entry.last_amount, amount);
    if (!entry.kind->is_recurring && (before == 0 || amount < before))
      entry.progressed_at = waited_ms_;
    if (amount != 0 && waited_ms_ - entry.progressed_at < entry.kind->patience_ms + grace_ms)
      is_patient = true;
  }
  if (is_patient && (limit_ms_ == 0 || waited_ms_ < limit_ms_)) return;
  List given_up;
  for (const Entry& entry : entries_)
    if (entry.last_amount != 0) given_up.push_back({entry.kind, entry.last_amount});
  std::exchange(done_, nullptr)(given_up);
}

}  // namespace warren
