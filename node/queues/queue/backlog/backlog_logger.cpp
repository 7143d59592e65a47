#include "node/queues/queue/backlog/backlog_logger.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/keys/stored_keys.h"

namespace warren::broker {

namespace {

// The costs of work, in the bytes of a BacklogAllowance.
constexpr std::int64_t kCostOfLook = 64, kCostOfRecord = 2048;

std::int64_t cost_of_logging(const Run& run) {
  return kCostOfRecord + run.bytes + kCostOfLook * static_cast<std::int64_t>(run.count);
}

std::uint64_t count_positions(const std::vector<Range>& ranges) {
  std::uint64_t count = 0;
  for (const Range& range : ranges) count += range.end - range.first;
  return count;
}

std::vector<Range> sorted_and_joined(std::vector<Range> ranges) {
  std::ranges::sort(ranges, {}, &Range::first);
  std::vector<Range> joined;
  for (const Range& range : ranges) {
    if (joined.empty() || joined.back().end != range.first) joined.push_back(range);
    joined.back().end = range.end;
  }
  return joined;
}

}  // namespace

void BacklogLogger::log_some(BacklogAllowance& allowance) {
  if (uncommitted_cost_ < kUncommittedBytesMax && log_below(ledger_.next(), allowance))
    request_pages(allowance);
}

void BacklogLogger::on_page_read() {
  if (ledger_.failed()) return;
  BacklogAllowance one_record{kCostOfRecord};
  log_below(requested_end_, one_record);
}

bool BacklogLogger::on_durable() {
  const RunTable& runs = ledger_.runs();
  std::uint64_t id = 0;
  for (; !uncommitted_.empty() && uncommitted_.front().index <= ledger_.durable();
       uncommitted_.pop_front()) {
    const Uncommitted& record = uncommitted_.front();
    uncommitted_cost_ -= record.cost;
    id = runs.find(record.first, id);
    if (runs.valid(id) && runs.at(id).first == record.first)
      ledger_.pager().evict_unless_needed(id);
  }
  return uncommitted_.empty() && !runs.has_unlogged();
}

bool BacklogLogger::log_below(Position end, BacklogAllowance& allowance) {
  const RunTable& runs = ledger_.runs();
  for (; next_ < end && runs.has_unlogged() && allowance.bytes > 0;
       allowance.bytes -= kCostOfLook) {
    hint_ = runs.find(next_, hint_);
    WARREN_ASSERT(runs.valid(hint_));
    const Run& run = runs.at(hint_);
    if (!run.dead() && !run.logged()) {
      if (!run.block) return true;
      if (!log_run(hint_, allowance)) return false;
    }
    next_ = run.end();
  }
  return false;
}

void BacklogLogger::request_pages(BacklogAllowance& allowance) {
  static constexpr Bound<std::uint64_t> kRunsAhead{"backlog read-ahead", 256, 1};
  const RunTable& runs = ledger_.runs();
  const std::uint64_t end = std::min(hint_ + kRunsAhead, runs.end_id());
  std::size_t bytes = 0;
  for (std::uint64_t id = hint_;
       id < end && bytes < ledger_.options().read_ahead_bytes && allowance.bytes > 0; ++id) {
    const Run& run = runs.at(id);
    if (run.paged == 0) continue;
    bytes += run.bytes;
    requested_end_ = run.end();
    if (run.block || run.reading != 0) continue;
    allowance.bytes -= cost_of_logging(run);
    ledger_.pager().request(id);
  }
}

bool BacklogLogger::log_run(std::uint64_t run_id, BacklogAllowance& allowance) {
  Run& run = ledger_.runs().at(run_id);
  std::vector<Range> live;
  queue_.state().ready.each_in(run.first, run.end(), [&](const Range& r) { live.push_back(r); });
  const bool are_all_ready = count_positions(live) == run.live;
  if (!are_all_ready) {
    live.clear();
    queue_.live_in(run.first, run.end(), live);
    if (count_positions(live) != run.live) return false;
    allowance.bytes -= kCostOfLook * std::ssize(queue_.unready().holders().all());
  }
  live = sorted_and_joined(std::move(live));

  std::vector<RecordRef> records(run.count);
  std::vector<std::uint32_t> body_sizes(run.count);
  for (std::uint32_t n = 0; n < records.size(); ++n) {
    records[n] = {n, offset_of(run, n)};
    const MessageView message(run.block->data() + records[n].offset);
    body_sizes[n] = static_cast<std::uint32_t>(message.body_size());
  }
  std::uint64_t body_bytes = 0;
  for (const Range& range : live)
    for (Position p = range.first; p < range.end; ++p) body_bytes += body_sizes[p - run.first];

  const Position watermark = delivered_end(live);
  ledger_.pager().release_page(run);
  const LogIndex index =
      ledger_.append_backlog(run_id, records, std::move(live), body_bytes, watermark,
                             keys_to_store(queue_.state(), *run.block, records));
  queue_.state().persistent.add(run.live, body_bytes);
  if (!are_all_ready) queue_.unready().set_logged(run.first, body_sizes);

  const std::int64_t cost = cost_of_logging(run);
  uncommitted_.push_back({index, run.first, cost});
  uncommitted_cost_ += cost;
  allowance.bytes -= cost;
  return true;
}

Position BacklogLogger::delivered_end(const std::vector<Range>& live) const {
  Position end = 0;
  for (const Range& range : live)
    for (Position p = range.first; p < range.end;) {
      const auto ready = queue_.state().ready.next_from(p);
      const bool is_ready = ready && ready->first == p;
      p = ready ? std::min(range.end, is_ready ? ready->end : ready->first) : range.end;
      if (!is_ready || ready->returned) end = p;
    }
  return end;
}

}  // namespace warren::broker
