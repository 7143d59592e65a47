#include "node/net/long_turns.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>

namespace warren::server {

namespace {

constexpr std::int64_t kIdleWaitUs = 100;  // a shorter gap between handlers may be a mere poll
constexpr std::int64_t kLongPieceUs = 1'000;
constexpr std::int64_t kFollowedTurnUs = 4'000;  // the end of a shorter turn is not looked for
constexpr std::int64_t kNoticedTurnUs = 10'000;
constexpr std::int64_t kHeldTurnUs = 100'000;
constexpr std::int64_t kRepeatedHoldUs = 10'000'000;
// These two bound the error in the CPU time of a long piece.
constexpr std::int64_t kWorkPerReadingUs = 4'000;
constexpr int kPiecesPerReading = 256;
constexpr std::size_t kTurnCausesMax = 256;  // further causes count as "other"

template <clockid_t Id>
std::int64_t read_clock_us() {
  timespec now{};
  clock_gettime(Id, &now);
  return std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

}  // namespace

bool LoopHold::is_busy() const { return cpu_us > kHeldTurnUs || 2 * cpu_us > elapsed_us; }

std::string LoopHold::describe() const {
  if (cause.empty())
    return fmt::format("the event loop was woken {} ms late: the host is overloaded or was paused",
                       elapsed_us / 1000);
  if (is_busy())
    return fmt::format("the event loop was busy for {} ms ({} ms of CPU time), mostly with '{}'",
                       elapsed_us / 1000, cpu_us / 1000, cause);
  return fmt::format(
      "the event loop stood still for {} ms ({} ms of CPU time) during '{}': the host is "
      "overloaded or was paused, or a system call has blocked",
      elapsed_us / 1000, cpu_us / 1000, cause);
}

LongTurns::Watch::Watch(LongTurns& turns, std::string_view cause)
    : turns_(turns), outer_(turns.watched_) {
  turns_.has_begun_ ? turns_.end_piece() : turns_.begin_handler();
  turns_.watched_ = &turns_.row_of(cause);
  ++turns_.watched_->second.turns;
}

LongTurns::Watch::~Watch() {
  turns_.end_piece();
  turns_.watched_ = outer_;
}

LongTurns::LongTurns()
    : LongTurns({read_clock_us<CLOCK_MONOTONIC>, read_clock_us<CLOCK_THREAD_CPUTIME_ID>}) {}

LongTurns::LongTurns(Clocks clocks)
    : clocks_(clocks),
      work_rows_{&row_of("other"), &row_of("clients"), &row_of("peers"), &row_of("queues"),
                 &row_of("timers")} {
  start();
}

LongTurns::Rows::value_type& LongTurns::row_of(std::string_view cause) {
  if (const auto found = rows_.find(cause); found != rows_.end()) return *found;
  return *rows_.try_emplace(rows_.size() < kTurnCausesMax ? std::string(cause) : "other").first;
}

void LongTurns::start() {
  has_begun_ = false;
  counted_until_us_ = clocks_.steady_us();
  reading_ = {.cpu_us = clocks_.cpu_us()};
  turn_ = {.number = turn_.number + 1};
}

void LongTurns::begin_handler(LoopWork work) {
  if (work_ == LoopWork::other) work_ = work;
  if (std::exchange(has_begun_, true) || turn_.is_ending) return;
  end_wait({counted_until_us_, clocks_.steady_us()});
}

void LongTurns::end_wait(Wait wait) {
  counted_until_us_ = wait.until_us;
  if (wait.until_us - wait.from_us > kIdleWaitUs) turn_ = {.number = turn_.number + 1};
  if (wait.until_us - wait.from_us > kHeldTurnUs) long_wait_ = wait;
}

bool LongTurns::end_handler() {
  end_piece();
  has_begun_ = false;
  work_ = LoopWork::other;
  return turn_.elapsed_us > kFollowedTurnUs && !std::exchange(turn_.is_ending, true);
}

void LongTurns::end_piece() {
  const std::int64_t now = clocks_.steady_us();
  const std::int64_t cpu_us = cpu_time_of_piece(now - counted_until_us_);
  if (!has_begun_ && !turn_.is_ending) end_wait({counted_until_us_, now - cpu_us});
  const std::int64_t elapsed_us = now - std::exchange(counted_until_us_, now);

  auto* cause = watched_ != nullptr ? watched_ : work_rows_[static_cast<std::size_t>(work_)];
  Row& row = cause->second;
  row.too_long += cpu_us > kLongPieceUs ? 1 : 0;
  row.worst_us = std::max(row.worst_us, cpu_us);
  row.total_us += cpu_us;
  if (std::exchange(row.last_turn, turn_.number) != turn_.number)
    row.last_turn_us = row.last_turn_cpu_us = 0;
  row.last_turn_us += elapsed_us;
  row.last_turn_cpu_us += cpu_us;

  turn_.elapsed_us += elapsed_us;
  turn_.cpu_us += cpu_us;
  if (turn_.main_cause == nullptr || row.last_turn_us > turn_.main_cause->second.last_turn_us)
    turn_.main_cause = cause;
}

/// A short piece is taken to have run all the time. A long one gets the CPU time since the last
/// reading that the short ones do not explain.
std::int64_t LongTurns::cpu_time_of_piece(std::int64_t elapsed_us) {
  if (elapsed_us <= kLongPieceUs) {
    reading_.work_us += elapsed_us;
    if (++reading_.pieces == kPiecesPerReading || reading_.work_us > kWorkPerReadingUs)
      reading_ = {.cpu_us = clocks_.cpu_us()};
    return elapsed_us;
  }
  const CpuReading before = std::exchange(reading_, {.cpu_us = clocks_.cpu_us()});
  return std::clamp<std::int64_t>(reading_.cpu_us - before.cpu_us - before.work_us, 0, elapsed_us);
}

void LongTurns::end_turn() {
  end_piece();
  const Turn turn = std::exchange(turn_, {.number = turn_.number + 1});
  auto& [cause, row] = *turn.main_cause;
  if (turn.cpu_us > kNoticedTurnUs) {
    stalls_.add_us(turn.cpu_us);
    row.worst_us = std::max(row.worst_us, row.last_turn_cpu_us);
  }
  if (turn.elapsed_us > kHeldTurnUs) count({cause, turn.elapsed_us, turn.cpu_us});
}

void LongTurns::note_timer(std::int64_t due_us) {
  const std::int64_t late_us = long_wait_.until_us - std::max(due_us, long_wait_.from_us);
  if (late_us <= kHeldTurnUs) return;
  long_wait_ = {};
  count({.elapsed_us = late_us});
}

void LongTurns::count(const LoopHold& hold) {
  ++(hold.is_busy() ? busy_holds_ : stalled_holds_);
  const bool is_alike = hold.is_busy() == reported_.is_busy() &&
                        (!hold.is_busy() || hold.cause == reported_.cause) &&
                        hold.elapsed_us < 2 * reported_.elapsed_us;
  if (!report_ || (is_alike && counted_until_us_ - reported_at_us_ < kRepeatedHoldUs)) return;
  reported_ = hold;
  reported_at_us_ = counted_until_us_;
  report_(hold);
}

}  // namespace warren::server
