#pragma once
// Times every handler of the event loop, and reports the turns that make clients and peers wait.
// A turn is the series of handlers that run before a socket that has just become ready is served.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/durations.h"

namespace warren::server {

/// The work of a handler that no LongTurns::Watch names more precisely.
enum class LoopWork : std::uint8_t { other, clients, peers, queues, timers };

/// A turn of more than 100 ms.
struct LoopHold {
  std::string_view cause;  ///< what took the most time; empty if the loop was woken late
  std::int64_t elapsed_us{0};
  std::int64_t cpu_us{0};

  /// False if the thread mostly did not run, because of its host or a blocking system call.
  bool is_busy() const;
  /// The line for the log.
  std::string describe() const;
};

/// Owner: the loop's thread.
class LongTurns {
 public:
  struct Clocks {
    std::int64_t (*steady_us)();
    std::int64_t (*cpu_us)();  ///< of this thread; a system call, and therefore read rarely
  };
  /// The CPU time of one cause.
  struct Row {
    std::uint64_t turns{0};     ///< how often a Watch has named it; 0 for a LoopWork
    std::uint64_t steps{0};     ///< of background work
    std::uint64_t too_long{0};  ///< the pieces of work above a millisecond
    std::int64_t worst_us{0};
    std::int64_t total_us{0};
    std::uint64_t last_turn{0};    ///< the number of the last turn in which it ran
    std::int64_t last_turn_us{0};  ///< its elapsed time in that turn
    std::int64_t last_turn_cpu_us{0};
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  /// Attributes the loop's time to `cause` until it is destroyed. The innermost watch counts.
  class Watch {
   public:
    Watch(LongTurns& turns, std::string_view cause);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

    void count_step() const { ++turns_.watched_->second.steps; }

   private:
    LongTurns& turns_;
    Rows::value_type* outer_;
  };

  LongTurns();
  explicit LongTurns(Clocks clocks);
  LongTurns(const LongTurns&) = delete;
  LongTurns& operator=(const LongTurns&) = delete;

  /// `report` is told of each hold, except of one that repeats the last within ten seconds.
  void on_hold(std::function<void(const LoopHold&)> report) { report_ = std::move(report); }

  /// The loop begins to run on this thread.
  void start();
  /// The wait for events is over. A handler that does not say so is measured by CPU time alone.
  void begin_handler(LoopWork work = LoopWork::other);
  /// Returns true if the loop must post a call of end_turn() behind the handlers that are ready.
  [[nodiscard]] bool end_handler();
  void end_turn();
  /// A timer for this steady time has fired. It reveals a stall during the wait for events.
  void note_timer(std::int64_t due_us);

  const Rows& rows() const { return rows_; }
  /// The turns above 10 ms of CPU time, which clients may notice.
  const Durations& stalls() const { return stalls_; }
  std::uint64_t busy_holds() const { return busy_holds_; }
  std::uint64_t stalled_holds() const { return stalled_holds_; }

 private:
  struct Turn {
    std::uint64_t number{1};
    std::int64_t elapsed_us{0}, cpu_us{0};
    Rows::value_type* main_cause{nullptr};
    bool is_ending{false};  ///< end_turn() is posted, so the loop does not wait for events
  };
  /// The last reading of the CPU clock, and the short pieces of work since then.
  struct CpuReading {
    std::int64_t cpu_us{0}, work_us{0};
    int pieces{0};
  };
  struct Wait {
    std::int64_t from_us{0}, until_us{0};
  };

  Rows::value_type& row_of(std::string_view cause);
  void end_wait(Wait wait);
  void end_piece();
  std::int64_t cpu_time_of_piece(std::int64_t elapsed_us);
  void count(const LoopHold& hold);

  Clocks clocks_;
  Rows rows_;
  std::array<Rows::value_type*, 5> work_rows_{};  ///< by LoopWork
  LoopWork work_{LoopWork::other};
  Rows::value_type* watched_{nullptr};
  bool has_begun_{false};
  std::int64_t counted_until_us_{0};
  Turn turn_;
  CpuReading reading_;
  Wait long_wait_;
  Durations stalls_;
  std::uint64_t busy_holds_{0}, stalled_holds_{0};
  std::function<void(const LoopHold&)> report_;
  LoopHold reported_;
  std::int64_t reported_at_us_{0};
};

}  // namespace warren::server
