#include "tests/simulation/whole_nodes/pages.h"

#include <utility>

#include "node/queues/queue/queue.h"

namespace warren::simulation::whole_nodes {

broker::PageId Pages::write(metadata::QueueUid uid, std::string_view bytes, BlockRef) {
  const broker::PageId page = ++last_page_;
  pages_[page] = bytes;
  answer_in_order([this, uid, page] {
    const auto queue = find_queue_(uid);
    if (!queue) return release(page, 0);
    queue->on_page_written(page, !prng_.chance(1, 20));
    queue->trim();
  });
  return page;
}

void Pages::read(metadata::QueueUid uid, broker::PageId page, std::size_t bytes) {
  const auto stored = pages_.find(page);
  if (stored == pages_.end() || stored->second.size() != bytes)
    throw Violation{"page-is-stored", fmt::format("a queue reads the unknown page {}", page)};
  answer_in_order([this, uid, page, block = Block::copy_of(stored->second)] {
    if (const auto queue = find_queue_(uid)) queue->on_page_read(page, block, {});
  });
}

void Pages::answer_in_order(std::function<void()> answer) {
  answers_.push_back(std::move(answer));
  loop_.after(prng_.between(0, prng_.chance(1, 20) ? 200 : 3), [this] {
    const std::function<void()> first = std::move(answers_.front());
    answers_.pop_front();
    first();
    loop_.want_turn();
  });
}

}  // namespace warren::simulation::whole_nodes
