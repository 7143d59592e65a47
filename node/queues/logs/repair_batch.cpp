#include "node/queues/logs/repair_batch.h"

#include <fmt/format.h>

#include <cstdint>
#include <utility>

#include "base/crc32c.h"

namespace warren::queue_logs {

std::string token_of_all(const std::map<std::string, std::string>& tokens) {
  std::uint32_t check = 0;
  for (const auto& [name, token] : tokens) check = crc32c(check, token);
  return fmt::format("{:08x}", check);
}

void RepairBatch::run(QueueRepair& repair, std::vector<Item> items, Each each,
                      std::function<void()> done) {
  const std::shared_ptr<RepairBatch> batch(new RepairBatch(repair));
  batch->items_ = std::move(items);
  batch->each_ = std::move(each);
  batch->done_ = std::move(done);
  batch->start_more();
}

void RepairBatch::start_more() {
  if (std::exchange(starting_, true)) return;  // a repair that is refused ends within this loop
  while (started_ < items_.size() && started_ - ended_ < kRepairsAtOnce) {
    const std::size_t number = started_++;
    repair_.repair(items_[number].def, items_[number].token,
                   [self = shared_from_this(), number](const Result<void>& result) {
                     ++self->ended_;
                     self->each_(number, result);
                     self->start_more();
                   });
  }
  starting_ = false;
  if (ended_ == items_.size()) done_();
}

}  // namespace warren::queue_logs
