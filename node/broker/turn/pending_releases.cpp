#include "node/broker/turn/pending_releases.h"

#include <deque>
#include <utility>
#include <vector>

namespace warren::broker {

struct PendingReleases::Line {
  struct Entry {
    Release release;
    std::vector<std::function<void()>> callbacks{};
  };

  bool go_on(TurnBudget& budget) {
    while (!entries.empty() && budget.has_room() && !entries.front().release(budget)) {
      const auto callbacks = std::move(entries.front().callbacks);
      entries.pop_front();
      for (const auto& done : callbacks) done();
    }
    has_task = !entries.empty();
    return has_task;
  }

  std::deque<Entry> entries;
  bool has_task{false};
};

PendingReleases::~PendingReleases() {
  TurnBudget unlimited;
  while (!empty())
    if (!line_->entries.front().release(unlimited)) line_->entries.pop_front();
}

void PendingReleases::finish() {
  for (TurnBudget unlimited; !empty();) line_->go_on(unlimited);
}

bool PendingReleases::empty() const { return !line_ || line_->entries.empty(); }

void PendingReleases::add(Release release) {
  if (!line_) line_ = std::make_shared<Line>();
  line_->entries.push_back({std::move(release)});
  if (!std::exchange(line_->has_task, true))
    work_.add([line = line_, &budget = work_.budget()] { return line->go_on(budget); });
}

void PendingReleases::then(std::function<void()> done) {
  empty() ? done() : line_->entries.back().callbacks.push_back(std::move(done));
}

}  // namespace warren::broker
