#include "node/app/core/stop_sequence.h"

#include <algorithm>
#include <utility>

#include "node/app/core/node_core.h"
#include "node/broker/publish_holds.h"
#include "node/broker/turn/fan_outs.h"
#include "node/queues/logs/backlog_scheduler.h"
#include "node/queues/logs/group_members.h"

namespace warren::server {

namespace {

constexpr int kClientTicks = 10;   // ticks (0.5 s) to wait for connection.close-ok
constexpr int kLastTurns = 1'000;  // enough for a pump of each queue, but not for a long expiry

constexpr Millis kTransitPatienceMs = 3'000;
/// Outlasts an election, and the ten or so syncs for which a commit can wait on a slow disc while
/// the store begins a new log file.
constexpr Millis kBacklogPatienceMs = 20'000;

// These three do not change the exit status. A durable queue sends its dead letters again later.
constexpr Debts::Kind kOpenConnections{"open connections", Debts::kEndless};
constexpr Debts::Kind kUncommittedBytes{"bytes of uncommitted records", kTransitPatienceMs,
                                        /*is_recurring=*/true};
constexpr Debts::Kind kLettersUnderWay{"dead letters or delayed messages", kTransitPatienceMs,
                                       /*is_recurring=*/true};

// These are a part of kLettersUnderWay, and have no wait of their own.
constexpr Debts::Kind kUnawaitedLetters{"dead letters that are sent at most once", 0};
constexpr Debts::Kind kUnansweredPublishes{"messages without confirms on their way to their queues",
                                           kTransitPatienceMs};
constexpr Debts::Kind kPublishesInOutage{"messages without confirms that wait for an outage", 0};
constexpr Debts::Kind kFanOutBytes{"bytes of messages that have not reached all their queues",
                                   kTransitPatienceMs};
constexpr Debts::Kind kLettersOfEndingQueues{"dead letters of queues that are being deleted",
                                             kTransitPatienceMs};
constexpr Debts::Kind kUnwrittenBacklogs{"transient messages that were being written to disc",
                                         kBacklogPatienceMs};
constexpr Debts::Kind kBacklogsUnderAlarm{"transient messages that a disc alarm keeps unwritten",
                                          0};
constexpr Debts::Kind kDepartedClients{"connections whose last input has not been handled", 0};

std::uint64_t count_unfinished_sessions(broker::Broker& broker) {
  return std::ranges::count_if(broker.clients().all(), [](const auto& entry) {
    const broker::Client& client = *entry.second;
    return !client.over() && client.debts.has_peer_left() && !client.debts.is_clear();
  });
}

}  // namespace

void StopSequence::begin(std::function<void()> done) {
  done_ = std::move(done);
  if (!std::exchange(has_begun_, true)) {
    add_client_debts();
    add_queue_debts();
  }
  core_.maintenance().app_stops();
  core_.broker().queues().sender().hold_back_all();
  core_.queue_groups().hand_leaders_over();  // so that no peer waits for a timeout
  core_.links().shell.stop_serving();
  core_.links().loop.want_turn();
}

void StopSequence::add_client_debts() {
  debts_.add(kOpenConnections,
             [this] { return ticks_ < kClientTicks ? core_.links().shell.client_count() : 0; });
  const auto& unconfirmed = core_.broker().alarms().holds().unconfirmed();
  debts_.add(kUnansweredPublishes, [&unconfirmed] {
    const auto counts = unconfirmed.counts();
    return counts.unanswered - counts.waiting;
  });
  debts_.add(kPublishesInOutage, [&unconfirmed] { return unconfirmed.counts().waiting; });
  debts_.add(kFanOutBytes, [this] { return core_.broker().flow().fan_outs().bytes(); });
}

/// Once a queue has released a message, its dead letter exists only in this process. The dead
/// letter first waits until the release is logged, and then for the target queue.
void StopSequence::add_queue_debts() {
  using Obstacle = queue_logs::BacklogScheduler::Obstacle;
  broker::Broker& broker = core_.broker();
  debts_.add(kUncommittedBytes, [this] { return core_.queue_groups().bytes_in_flight(); });
  debts_.add(kLettersUnderWay, [&broker] { return broker.queues().sender().under_way(); });
  debts_.add(kLettersOfEndingQueues,
             [&broker] { return broker.queue_deleter().awaited_messages(); });
  const queue_logs::BacklogScheduler& backlogs = core_.queue_groups().members().backlogs();
  debts_.add(kUnwrittenBacklogs,
             [&backlogs] { return backlogs.unwritten_messages(Obstacle::none); });
  debts_.add(kBacklogsUnderAlarm,
             [&backlogs] { return backlogs.unwritten_messages(Obstacle::disc_alarm); });
}

/// The wait starts after a turn, in which the departure of the clients has caused its work.
void StopSequence::after_turn() {
  if (!std::exchange(has_started_waiting_, true)) return start_waiting();
  debts_.review(core_.links().loop.steady_ms());
}

void StopSequence::after_tick() {
  if (++ticks_ == kClientTicks) {
    cut_sessions_ = count_unfinished_sessions(core_.broker());
    core_.links().shell.drop_clients();
  }
  renew_limit_if_writing();
  core_.links().loop.want_turn();
}

/// A stopping node takes no new messages from clients, so the renewals end. The log has the amount,
/// in case a service manager ends the process meanwhile.
void StopSequence::renew_limit_if_writing() {
  constexpr int kRenewalsPerLine = 20;
  if (!on_renewed_ || !debts_.is_waiting()) return;
  const std::uint64_t unwritten = core_.queue_groups().members().backlogs().unwritten_messages(
      queue_logs::BacklogScheduler::Obstacle::none);
  if (std::exchange(unwritten_, unwritten) <= unwritten) return;
  debts_.renew_limit(core_.links().settings.cluster.stop_timeout_ms * 4 / 5);
  on_renewed_();
  if (++renewals_ % kRenewalsPerLine == 0)
    core_.links().log.info(LogArea::queue, "the stop still waits for {} {}", unwritten,
                           kUnwrittenBacklogs.name);
}

/// The last part of `warren.stop_timeout` is left for closing the store.
void StopSequence::start_waiting() {
  Scheduler& loop = core_.links().loop;
  const Millis now = loop.steady_ms(), timeout = core_.links().settings.cluster.stop_timeout_ms;
  const Millis spent = now - core_.maintenance().resting_since().value_or(now);
  const Millis limit = std::max(timeout * 4 / 5 - spent, timeout / 10);
  loop.after(limit, core_.while_up([&loop] { loop.want_turn(); }));
  debts_.wait(now, limit, [this, &loop](const Debts::List& left) {
    report(left);
    loop.defer(core_.while_up([this] { finish(); }));
  });
}

void StopSequence::report(const Debts::List& left) {
  Logger& log = core_.links().log;
  Debts::List losses;
  for (const Debts::Owed& debt : left) {
    if (debt.kind == &kLettersUnderWay)
      log.warning(LogArea::queue, "this node stops without an answer from the target queues for {}",
                  Debts::describe({debt}));
    else if (debt.kind != &kOpenConnections && debt.kind != &kUncommittedBytes)
      losses.push_back(debt);
  }
  if (const std::uint64_t letters = core_.broker().queues().sender().unawaited(); letters != 0)
    losses.push_back({&kUnawaitedLetters, letters});
  if (const std::uint64_t cut = cut_sessions_ + count_unfinished_sessions(core_.broker()); cut != 0)
    losses.push_back({&kDepartedClients, cut});
  given_up_ = Debts::describe(losses);
  if (!losses.empty())
    log.warning(LogArea::queue, "messages may be lost, because this node stops and gives up {}",
                given_up_);
}

void StopSequence::finish() {
  queue_logs::Journal& journal = core_.stack().journal();
  core_.links().shell.drop_clients();
  core_.broker().access().logins().stop();
  // The last pump of a queue logs its acknowledgements.
  core_.broker().end_turn();
  for (int turns = 0; turns < kLastTurns && core_.broker().work().is_behind(); ++turns)
    core_.broker().end_turn();
  core_.queue_groups().flush_before_stop();
  core_.group().turn(true);
  journal.write_checkpoints();
  journal.flush_lazy();
  core_.go_down();
  // The completions of the last write batches are still being posted to this thread. The core must
  // not be destroyed before they have run.
  const auto report_when_written = [this, &journal] {
    if (done_ && !journal.waiting()) core_.links().loop.defer(std::exchange(done_, nullptr));
  };
  journal.on_progress(report_when_written);
  report_when_written();
}

}  // namespace warren::server
