#pragma once
// The scratch space to which a simulated node pages transient messages out, in the place of
// server::PageArea. It is slow at times, and some of its writes fail.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/prng.h"
#include "node/queues/queue/queue_api.h"
#include "tests/simulation/whole_nodes/process_loop.h"

namespace warren::broker {
class Queue;
}

namespace warren::simulation::whole_nodes {

class Pages final : public broker::QueuePages {
 public:
  using FindQueue = std::function<std::shared_ptr<broker::Queue>(metadata::QueueUid)>;

  Pages(ProcessLoop& loop, Prng& prng, FindQueue find_queue)
      : loop_(loop), prng_(prng), find_queue_(std::move(find_queue)) {}

  bool has_room() const override { return answers_.size() < kUnansweredMax; }
  broker::PageId write(metadata::QueueUid uid, std::string_view bytes, BlockRef keep) override;
  void read(metadata::QueueUid uid, broker::PageId page, std::size_t bytes) override;
  void release(broker::PageId page, std::size_t) override { pages_.erase(page); }

 private:
  static constexpr std::size_t kUnansweredMax = 8;

  void answer_in_order(std::function<void()> answer);

  ProcessLoop& loop_;
  Prng& prng_;
  FindQueue find_queue_;
  std::map<broker::PageId, std::string> pages_;
  std::deque<std::function<void()>> answers_;
  broker::PageId last_page_{0};
};

}  // namespace warren::simulation::whole_nodes
