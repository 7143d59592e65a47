#include "node/queues/queue/pager.h"

#include <algorithm>
#include <utility>

#include "base/free_memory.h"
#include "node/queues/queue/faults/fault_boundary.h"
#include "node/queues/queue/log_codec.h"

#include <algorithm>

namespace warren::broker {

namespace {

/// Once all queues together hold this much, a queue with a log keeps and reads only what it needs next.
/// The allowance of each queue would otherwise add up to any amount.
bool saves_memory(const QueueLog* log, const MemoryBudget& budget) {
  constexpr std::size_t kSpareBytes = 24 << 20;
  return log != nullptr && (budget.used() > kSpareBytes || budget.over());
}

}  // namespace

void Pager::count_in(const Run& run) {
  resident_bytes_ += run.bytes;
  resident_messages_ += run.live;
  budget_->add(run.bytes);
  if (!is_listed() && (log_ != nullptr || pages_ != nullptr)) budget_->note_use(*this);
}

void Pager::count_out(const Run& run) {
  resident_bytes_ -= run.bytes;
  budget_->sub(run.bytes);
  if (resident_bytes_ == 0) budget_->note_empty(*this);
}

void Pager::added(std::uint64_t run_id) {
  sweep_.next = resident_bytes_ == 0 ? run_id : std::min(sweep_.next, run_id);
  count_in(runs_.at(run_id));
  if (log_ == nullptr && pages_ == nullptr) return;
  const bool is_full = full() || (!active_ && saves_memory(log_, *budget_));
  if (boundary_ == kNone) {
    if (is_full) boundary_ = trimmed_ = run_id + 1;
  } else if (boundary_ >= run_id && !is_full) {
    boundary_ = kNone;
  }
}

void Pager::change_owner(QueueLog* log, const QueueOptions& options, MemoryBudget& budget) {
  for (const Reading& reading : reading_) {
    const std::uint64_t id = runs_.find(reading.first, reading.run_id);
    if (runs_.valid(id) && runs_.at(id).first == reading.first) runs_.at(id).reading = 0;
  }
  reading_.clear();
  reading_bytes_ = 0;
  leave_budget();
  sweep_ = {};
  budget_->sub(resident_bytes_);
  budget.add(resident_bytes_);
  log_ = log;
  options_ = &options;
  budget_ = &budget;
  active_ = false;
  if (log != nullptr && resident_bytes_ != 0) budget.note_use(*this);
  start_cold();
}

bool Pager::cool_down() {
  trimmed_ = std::max(trimmed_, runs_.front_id());
  for (std::uint64_t left = kCoolRuns; resident_bytes_ != 0 && trimmed_ < runs_.end_id() && left > 0; --left)
    evict(runs_.at(trimmed_++));
  return resident_bytes_ != 0 && trimmed_ < runs_.end_id();
}

void Pager::release_page(Run& run) {
  run.paging = 0;
  if (run.paged == 0) return;
  pages_->release(run.index, run.bytes);
  if (run.block) --paged_here_;
  run.paged = run.reading = 0;  // a read under way finds nobody
  run.index = 0;
}

void Pager::removed(Run& run, std::uint64_t n, bool last) {
  if (last) release_page(run);
  if (!run.block) return;
  resident_messages_ -= n;
  if (last) count_out(run);
}

Run* Pager::resident_run(Position first) {
  const std::uint64_t id = runs_.find(first, runs_.end_id());
  return runs_.valid(id) && runs_.at(id).first == first && runs_.at(id).block ? &runs_.at(id)
                                                                              : nullptr;
}

void Pager::keep(Run& run, BlockRef block) {
  paged_here_ += run.paged;
  run.block = std::move(block);
  count_in(run);
  std::vector<Position>& loaded = sweep_.loaded.own();
  if (loaded.size() == loaded.capacity()) {
    std::erase_if(loaded, [&](Position first) {
      return first == run.first || resident_run(first) == nullptr;
    });
    std::ranges::sort(loaded);
    loaded.erase(std::unique(loaded.begin(), loaded.end()), loaded.end());
    loaded.reserve(2 * loaded.size() + 8);
  }
  loaded.push_back(run.first);
}

void Pager::end_turn() {
  if (is_listed()) budget_->note_use(*this);
  if (sweep_.unused_bytes == 0) return;
  budget_->end_loading(*this, std::exchange(sweep_.unused_bytes, 0));
  budget_->start_reads();
}

/// The budget calls this from outside the queue's fault boundary.
void Pager::give_up_bodies() {
  if (!budget_->on_fault) return evict_idle();
  if (const auto fault = confine_faults([this] { evict_idle(); })) budget_->on_fault(queue_, *fault);
}

void Pager::evict_idle() {
  if (sweep_.unused_bytes != 0) return;
  const std::size_t before = resident_bytes_;
  for (const Position first : std::exchange(sweep_.loaded, {}))
    if (Run* run = resident_run(first)) evict(*run);
  std::uint64_t& next = sweep_.next = std::max(sweep_.next, runs_.front_id());
  for (std::uint64_t left = kCoolRuns; left > 0 && resident_bytes_ != 0 && next < runs_.end_id();
       --left, ++next) {
    Run& run = runs_.at(next);
    if (run.live == 0 || !run.block) continue;
    if (can_leave(run, sweep_.durable))
      evict(run);
    else if (run.logged() || (pages_ != nullptr && !page_one(next)))
      break;
  }
  if (resident_bytes_ == before) return;
  // Reading ahead begins again where the consumers are.
  if (boundary_ == kNone) trimmed_ = next;
  boundary_ = std::min(boundary_, std::clamp(sweep_.reader, runs_.front_id(), runs_.end_id()));
}

void Pager::evict(Run& run) {
  if (!run.block) return;
  count_out(run);
  resident_messages_ -= run.live;
  paged_here_ -= run.paged;
  run.block.reset();
  if (run.extra) {
    free_memory(run.extra->offsets);  // of a block that goes; the stored copy is back to back
    if (run.extra->levels.empty() && run.extra->transients.empty() && run.extra->keys.empty()) run.extra.reset();
  }
}

void Pager::trim(LogIndex durable, std::uint64_t reader, Keep what) {
  if (log_ == nullptr && pages_ == nullptr) return;
  sweep_.durable = durable;
  sweep_.reader = reader;
  if (boundary_ != kNone) {
    trimmed_ = std::max({trimmed_, boundary_, runs_.front_id()});
    if (resident_bytes_ == 0) trimmed_ = std::max(trimmed_, runs_.end_id());
    for (; trimmed_ < runs_.end_id(); ++trimmed_) {
      Run& run = runs_.at(trimmed_);
      if (run.logged() && run.index > durable) break;
      if (run.live != 0 && can_leave(run, durable)) evict(run);
    }
  }
  const std::size_t floor = what == Keep::floor ? options_->resident_bytes_min : 0;
  if (wants_whole_runs() && resident_bytes_ > floor) page_out(reader);
  // Without a log only what is in a page may go: else this would look at every unsettled message in vain.
  if (!full() || (log_ == nullptr && paged_here_ == 0)) return;
  behind_ = std::max(behind_, runs_.front_id());
  const std::uint64_t stop = std::min(reader, runs_.end_id());
  if (behind_ >= stop) behind_ = runs_.front_id();  // what came back since may go again
  for (; behind_ < stop && full(); ++behind_) {
    Run& run = runs_.at(behind_);
    if (run.live != 0 && can_leave(run, durable)) evict(run);
  }
}

/// From the end of the backlog; then what consumers hold.
void Pager::page_out(std::uint64_t reader) {
  if (boundary_ != kNone) {
    paged_out_ = std::max({paged_out_, boundary_, runs_.front_id()});
    for (; paged_out_ < runs_.end_id(); ++paged_out_)
      if (!page_one(paged_out_)) return;
  }
  paged_behind_ = std::max(paged_behind_, runs_.front_id());
  for (const std::uint64_t stop = std::min({reader, boundary_, runs_.end_id()}); paged_behind_ < stop; ++paged_behind_)
    if (!page_one(paged_behind_)) return;
}

/// False when there is no room now.
bool Pager::page_one(std::uint64_t run_id) {
  Run& run = runs_.at(run_id);
  if (run.live == 0 || run.index != 0 || run.paging != 0 || run.sparse != 0 || run.bytes == Run::kMaxBytes)
    return true;
  if (!pages_->has_room()) return false;
  const PageId page = pages_->write(queue_, {run.block->data() + run.base, run.bytes}, run.block);
  run.paging = 1;
  writing_.push_back({page, run_id, run.first, run.bytes});
  return true;
}

void Pager::page_written(PageId page, bool success) {
  // The page area has ended the others itself, while nobody served the queue.
  while (!writing_.empty() && writing_.front().page != page) writing_.pop_front();
  WARREN_ASSERT(!writing_.empty());
  const Writing written = writing_.front();
  writing_.pop_front();
  const std::uint64_t id = runs_.find(written.first, written.run_id);
  Run* run = runs_.valid(id) && runs_.at(id).first == written.first ? &runs_.at(id) : nullptr;
  if (run == nullptr || run->paging == 0) return pages_->release(page, written.bytes);
  run->paging = 0;
  if (!success) {
    paged_out_ = std::min(paged_out_, id);  // once more when there is room
    paged_behind_ = std::min(paged_behind_, id);
    sweep_.next = std::min(sweep_.next, id);
    return pages_->release(page, written.bytes);
  }
  run->paged = 1;
  run->index = page;
  ++paged_here_;
  evict_unless_needed(id);
}

void Pager::evict_unless_needed(std::uint64_t run_id) {
  if (run_id >= boundary_ || run_id < sweep_.next) evict(runs_.at(run_id));
}

void Pager::request(std::uint64_t run_id) {
  Run& run = runs_.at(run_id);
  if (run.reading) return;
  run.reading = 1;
  reading_.push_back({run.index, run.paged != 0, run_id, run.first, run.bytes});
  reading_bytes_ += run.bytes;
  if (budget_->admit_read(*this, run.bytes)) start_waiting_read();
}

/// Forgets the reads whose runs have died while they waited.
std::size_t Pager::waiting_read_bytes() {
  for (;;) {
    const auto it = std::ranges::find(reading_, false, &Reading::started);
    if (it == reading_.end()) return 0;
    const std::uint64_t id = runs_.find(it->first, it->run_id);
    Run* const run = runs_.valid(id) && runs_.at(id).first == it->first ? &runs_.at(id) : nullptr;
    if (run != nullptr && run->live != 0) return it->bytes;
    if (run != nullptr) run->reading = 0;
    reading_bytes_ -= it->bytes;
    reading_.erase(it);
  }
}

void Pager::start_waiting_read() {
  Reading& reading = *std::ranges::find(reading_, false, &Reading::started);
  reading.started = true;
  if (reading.paged)
    pages_->read(queue_, reading.index, reading.bytes);
  else
    log_->read(reading.index);
}

void Pager::read_ahead() {
  if (boundary_ == kNone) return;
  boundary_ = std::max(boundary_, runs_.front_id());
  std::size_t at_once = options_->read_ahead_bytes;
  if (saves_memory(log_, *budget_)) {
    const bool has_missed = !reading_.empty() && reading_.back().run_id >= boundary_;
    if (!has_missed && !active_) return;
    at_once = has_missed ? at_once / 8 : 0;
  }
  const std::size_t room = budget_->over() ? options_->resident_bytes_min
                                          : options_->resident_bytes_max / 2;
  for (; boundary_ < runs_.end_id(); ++boundary_) {
    if (resident_bytes_ + reading_bytes_ >= room) return;
    const Run& run = runs_.at(boundary_);
    if (run.live == 0 || run.block || run.reading) continue;
    if (reading_.size() >= options_->read_ahead_entries || reading_bytes_ >= at_once) return;
    if (!budget_->may_read_ahead(resident_bytes_ + reading_bytes_, run.bytes)) return;
    request(boundary_);
  }
  boundary_ = kNone;  // everything is here or on its way
}

/// The run that waits for this, no longer waiting; null when it died meanwhile.
Run* Pager::take_reading(LogIndex index, bool paged) {
  const auto it = std::find_if(reading_.begin(), reading_.end(), [&](const Reading& r) {
    return r.index == index && r.paged == paged;
  });
  if (it == reading_.end()) return nullptr;
  const std::uint64_t id = runs_.find(it->first, it->run_id);
  reading_bytes_ -= it->bytes;
  if (it->started) sweep_.unused_bytes += it->bytes;
  reading_.erase(it);
  if (!runs_.valid(id)) return nullptr;
  Run& run = runs_.at(id);
  if (run.index != index || (run.paged != 0) != paged) return nullptr;
  run.reading = 0;
  return run.live == 0 || run.block ? nullptr : &run;
}

namespace {

bool holds_records(std::string_view bytes, std::uint64_t count) {
  for (; count != 0; --count) {
    if (!MessageView::valid(bytes)) return false;
    bytes.remove_prefix(MessageView(bytes.data()).record_size());
  }
  return true;
}

}  // namespace

bool Pager::arrived(LogIndex index, SplitBytes record, bool* damaged) {
  Run* run = take_reading(index, false);
  if (run == nullptr) return false;
  if (!record.block) {
    *damaged = true;
    return false;
  }
  const auto head = record.take_head(codec::decode_enqueue);
  if (!head || head->first != run->first || head->count != run->count ||
      !holds_records(record.rest, head->count)) {
    *damaged = true;
    return false;
  }
  auto records = budget_->recent().share({record.block, record.offset(), record.rest.size()});
  run->base = records.offset;
  keep(*run, std::move(records.block));
  return true;
}

bool Pager::page_arrived(PageId page, BlockRef block, bool* damaged) {
  Run* run = take_reading(page, true);
  if (run == nullptr) return false;
  if (!block || block->bytes().size() != run->bytes || !holds_records(block->bytes(), run->count)) {
    *damaged = true;
    return false;
  }
  auto records = budget_->recent().share({std::move(block), 0});
  run->base = records.offset;
  keep(*run, std::move(records.block));
  return true;
}

void Pager::check_invariants() const {
  std::size_t bytes = 0;
  std::uint64_t messages = 0, reading = 0, writing = 0;
  std::size_t paged_here = 0;
  for (std::uint64_t id = runs_.front_id(); id < runs_.end_id(); ++id) {
    const Run& run = runs_.at(id);
    if (run.block) {
      bytes += run.bytes;
      messages += run.live;
      paged_here += run.paged;
    }
    if (run.reading) {
      ++reading;
      WARREN_ASSERT(std::any_of(reading_.begin(), reading_.end(),
                                [&](const Reading& r) { return r.index == run.index; }));
    }
    if (run.paging) {
      ++writing;
      WARREN_ASSERT(std::any_of(writing_.begin(), writing_.end(),
                                [&](const Writing& w) { return w.first == run.first; }));
    }
  }
  WARREN_ASSERT(bytes == resident_bytes_ && messages == resident_messages_);
  WARREN_ASSERT(paged_here == paged_here_);
  WARREN_ASSERT(reading <= reading_.size() && writing <= writing_.size());
}

}  // namespace warren::broker
