#include "node/http/metrics/metrics_threads.h"

#include <ctime>
#include <string>
#include <vector>

#include "base/net/threads/io_threads.h"

namespace warren::http {

namespace {

void put_turns(MetricsText& text, const server::LongTurns& turns) {
  text.family("warren_long_turns_total", Metric::counter,
              "Pieces of background work that took more than a millisecond, by cause");
  for (const auto& [cause, row] : turns.rows())
    if (row.turns > 0) text.series(labels({{"cause", cause}}), static_cast<double>(row.too_long));
  text.family("warren_background_steps_total", Metric::counter,
              "Steps of background work, such as a listing, by cause");
  for (const auto& [cause, row] : turns.rows())
    if (row.steps > 0) text.series(labels({{"cause", cause}}), static_cast<double>(row.steps));
  text.family("warren_turn_seconds_max", Metric::gauge, "The longest turn of that cause");
  for (const auto& [cause, row] : turns.rows())
    text.series(labels({{"cause", cause}}), static_cast<double>(row.worst_us) / 1e6);
  text.family("warren_loop_stall_seconds", Metric::histogram,
              "Turns of the event loop that took more than 10 ms");
  text.durations(labels({{"shard", "0"}}), turns.stalls());
  text.family("warren_loop_holds_total", Metric::counter,
              "Turns of the event loop above 100 ms, in which it was busy or its host had stalled");
  text.series(labels({{"reason", "busy"}}), static_cast<double>(turns.busy_holds()));
  text.series(labels({{"reason", "stalled"}}), static_cast<double>(turns.stalled_holds()));
  text.family("warren_management_seconds_total", Metric::counter,
              "Processor time of the event loop, by what it did beside AMQP");
  for (const auto& [cause, row] : turns.rows())
    if (row.turns > 0)
      text.series(labels({{"part", cause}}), static_cast<double>(row.total_us) / 1e6);
}

}  // namespace

void put_threads(MetricsText& text, server::Loop& loop) {
  put_turns(text, loop.long_turns());
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  text.family("warren_loop_cpu_seconds_total", Metric::counter, "Processor time of the event loop");
  text.series("", static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9);
  const net::IoThreads* threads = net::IoThreads::of(loop.io());
  if (threads == nullptr) return;
  using Usage = net::IoThreads::Usage;
  const std::vector<Usage> usage = threads->usage();
  const auto put_each = [&](auto field) {
    for (std::size_t i = 0; i < usage.size(); ++i)
      text.series(labels({{"thread", std::to_string(i)}}), static_cast<double>(usage[i].*field));
  };
  text.family("warren_io_thread_cpu_seconds_total", Metric::counter,
              "Processor time of an I/O thread");
  put_each(&Usage::cpu_seconds);
  text.family("warren_io_thread_connections", Metric::gauge,
              "Connections that an I/O thread serves");
  put_each(&Usage::connections);
  text.family("warren_io_thread_input_bytes", Metric::gauge,
              "Input that an I/O thread has read and the event loop has not taken");
  put_each(&Usage::input_bytes);
}

}  // namespace warren::http
