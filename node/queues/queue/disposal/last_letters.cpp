#include "node/queues/queue/disposal/last_letters.h"

#include <vector>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {
namespace {

std::uint64_t waiting_rejections(const ReturnBacklog& returns) {
  std::uint64_t all = 0;
  returns.each_in(0, ~Position{0}, [&all](const Held&) { ++all; });
  return all - returns.returning();
}

/// Makes room for further letters. The host delivers those that it has without their source.
void stop_awaiting_answers(DeadLetterSender& letters) {
  if (letters.under_way() == 0) return;
  std::vector<Range> dying;
  letters.positions_in(0, ~Position{0}, dying);
  for (const Range& range : dying)
    for (Position p = range.first; p < range.end; ++p) letters.on_answer(p, true);
}

}  // namespace

std::uint64_t send_last_letters(Dispatcher& queue) {
  QueueState& state = queue.state();
  if (!state.settings->dead_letter_exchange || state.settings->delays) return 0;
  DeadLetterSender& letters = queue.dead_letters();
  const std::uint64_t rejections = waiting_rejections(queue.returns());
  if (letters.at_least_once()) return rejections + letters.count() - letters.under_way();

  TurnBudget& budget = state.host.turn_budget();
  TurnBudget limited = budget;
  budget = TurnBudget();
  if (rejections != 0) queue.returns().finish();
  while (letters.count() > letters.under_way()) {
    stop_awaiting_answers(letters);
    const std::uint64_t unsent = letters.count();
    letters.pump();
    if (letters.count() - letters.under_way() == unsent) break;
  }
  letters.flush();
  limited.pay(budget.spent());
  budget = limited;
  return letters.count() - letters.under_way();
}

}  // namespace warren::broker
