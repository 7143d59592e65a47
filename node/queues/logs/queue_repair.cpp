#include "node/queues/logs/queue_repair.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/queue/log_codec.h"

namespace warren::queue_logs {

using metadata::QueueUid;

namespace {

constexpr Millis kRepairStageMs = 60'000;  // without progress
constexpr std::uint64_t kCountedBytesPerTurn = 512U << 10;
constexpr std::uint64_t kCountedRunBytes = 8U << 10;  // the fixed cost of a read, in bytes
constexpr std::string_view kDoesNotLead = "this node does not lead the queue";

}  // namespace

CopyMachine* QueueRepair::machine(QueueUid uid) const {
  return dynamic_cast<CopyMachine*>(links_.replica.machine(uid));
}

bool QueueRepair::is_damaged(QueueUid uid) const {
  const auto report = links_.copies.report(uid);
  return report && report->stuck;
}

std::string QueueRepair::obstacle(const metadata::QueueDef& def,
                                  const replica::DamageReport& report) const {
  const bool only_copy = def.replicas.size() == 1 && def.leaving.empty();
  if (report.rows_lost && !report.closed)
    return "the stored list of its messages is damaged, and no other copy can replace it. The "
           "queue works until this node stops: move its messages away, then delete it";
  if (report.rows_lost && only_copy)
    return "the stored list of its messages is damaged, and there is no other copy. Delete the "
           "queue, or restore this node from a backup";
  if (report.closed && !only_copy)
    return "this copy is out of service until another copy can lead the queue. Start the nodes "
           "of the other copies. If they all run, 'rabbitmqctl repair_queue --dry-run' with the "
           "queue's name shows how it can go on";
  if (!report.silent.empty())
    return "a copy that does not answer may have these messages. Start its node, or remove the "
           "node with 'rabbitmqctl forget_cluster_node'";
  if (report.closed) return {};
  const raft::Core* core = links_.replica.core(def.uid);
  if (core == nullptr || !core->effective()) return std::string(kDoesNotLead);
  return {};
}

std::optional<RepairPlan> QueueRepair::plan(const metadata::QueueDef& def) const {
  const auto report = links_.copies.report(def.uid);
  if (!report || !report->stuck) return std::nullopt;
  RepairPlan plan{{}, report->lost, report->silent, report->closed, obstacle(def, *report), {}};
  plan.needs_leader = plan.obstacle == kDoesNotLead;
  CopyMachine* copy = machine(def.uid);
  if (copy == nullptr) {
    for (const raft::Index entry : plan.entries) plan.messages.push_back({entry});
  } else if (def.type == metadata::QueueType::stream) {
    plan.messages = lost_in_stream(*copy->stream(), plan.entries, [&](raft::Index index) {
      return links_.replica.entry(def.uid, index);
    });
  } else if (const auto ledger = copy->ledger()) {
    const std::vector<raft::Index> live = copy->live();
    std::erase_if(plan.entries,
                  [&](raft::Index entry) { return !std::ranges::binary_search(live, entry); });
    plan.messages = lost_in_queue(*ledger, plan.entries);
  }
  if (plan.obstacle.empty())
    plan.token = fmt::format(
        "{:08x}", crc32c(0, fmt::format("{} {}", def.uid, fmt::join(plan.entries, " "))));
  return plan;
}

void QueueRepair::repair(const metadata::QueueDef& def, const std::string& token,
                         std::function<void(Result<void>)> done) {
  const auto now = plan(def);
  if (jobs_.contains(def.uid))
    return done(make_error(Errc::conflict, "the queue is being repaired already"));
  if (!now || now->token.empty() || now->token != token)
    return done(make_error(Errc::conflict,
                           "this token was printed for other messages: type the same command "
                           "with --dry-run again"));
  Job job{.stream = def.type == metadata::QueueType::stream,
          .deadline_ms = links_.clock.steady_ms() + kRepairStageMs};
  if (auto begun = begin(def.uid, *now, job); !begun) return done(begun);
  links_.log.warning(LogArea::queue,
                     "repair_queue: queue '{}' in vhost '{}' goes on without the messages of {} "
                     "unreadable log entries",
                     def.name, def.vhost, now->entries.size());
  job.done = std::move(done);
  jobs_.emplace(def.uid, std::move(job));
  links_.want_turn();
}

void QueueRepair::salvage(const metadata::QueueDef& def, const replica::CopyRemains& agreed,
                          std::function<void(Result<void>)> done) {
  Job job{.stage = Stage::reopening,
          .stream = def.type == metadata::QueueType::stream,
          .deadline_ms = links_.clock.steady_ms() + kRepairStageMs,
          .recounts = agreed.is_closed};
  if (jobs_.contains(def.uid))
    return done(make_error(Errc::conflict, "the queue is being repaired already"));
  if (agreed.is_closed) {
    if (replica::CopySalvage(links_.copies).remains(def.uid) != agreed)
      return done(make_error(Errc::conflict, "the copy has changed since the dry run"));
    const RepairPlan holes{{}, agreed.holes, {}, true, {}, {}};
    if (auto begun = begin(def.uid, holes, job); !begun) return done(begun);
  }
  links_.log.warning(LogArea::queue,
                     "repair_queue: queue '{}' in vhost '{}' goes on from this node's copy, which "
                     "ends at index {} and lacks {} log entries",
                     def.name, def.vhost, agreed.end.index, agreed.holes.size());
  job.done = std::move(done);
  jobs_.emplace(def.uid, std::move(job));
  links_.want_turn();
}

Result<void> QueueRepair::begin(QueueUid uid, const RepairPlan& plan, Job& job) {
  if (plan.closed) {
    job.stage = Stage::reopening;
    const auto fetch = [&](raft::Index index) -> Result<raft::Slice> {
      auto entry = links_.copies.closed_entry(uid, index);
      if (!entry) return entry.error();
      return entry->kind == raft::EntryKind::data ? entry->body : raft::Slice();
    };
    const raft::Index last = links_.copies.closed(uid)->survey.end.index;
    return links_.copies.replace(uid, records_around_holes(plan.entries, last, job.stream, fetch));
  }
  if (job.stream) {
    job.stage = Stage::finishing;
    job.entries = plan.entries;
    return links_.copies.replace(uid, records_around_holes(plan.entries, 0, true, {}));
  }
  for (const LostMessages& messages : plan.messages) job.entries.push_back(messages.entry);
  stop_serving(uid, job);
  return {};
}

/// Starts a term in which the queue is not served, so that only the removal changes the ledger.
void QueueRepair::stop_serving(QueueUid uid, Job& job) {
  job.stage = Stage::electing;
  job.term = links_.replica.core(uid)->term();
  machine(uid)->hold_back(true);
  links_.replica.nominate(uid);
}

void QueueRepair::serve_again(QueueUid uid) {
  CopyMachine* copy = machine(uid);
  if (copy == nullptr || !copy->is_held_back()) return;
  copy->hold_back(false);
  if (links_.replica.core(uid)->role() == raft::Role::leader) links_.replica.nominate(uid);
}

void QueueRepair::step() {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    auto over = advance(at->first, at->second);
    if (over && !*over && links_.clock.steady_ms() >= at->second.deadline_ms)
      over = make_error(Errc::timeout, "the repair makes no progress");
    if (over && !*over) {
      ++at;
      continue;
    }
    serve_again(at->first);
    const auto done = std::move(at->second.done);
    at = jobs_.erase(at);
    done(over ? Result<void>() : Result<void>(over.error()));
  }
}

/// Returns whether the job is done.
Result<bool> QueueRepair::advance(QueueUid uid, Job& job) {
  const raft::Core* core = links_.replica.core(uid);
  if (core == nullptr && job.stage == Stage::reopening && links_.copies.closed(uid) != nullptr)
    return false;
  if (core == nullptr) return make_error(Errc::not_found, "this node's copy of the queue is gone");
  if (machine(uid) != sound_copy(links_.replica, uid))
    return make_error(Errc::unavailable, "this node's copy is out of service: see 'explain queue'");
  if (job.stage == Stage::removed) {
    job.stage = Stage::finishing;
    links_.copies.review_soon(uid);
    serve_again(uid);
  }
  if (job.stage == Stage::finishing)
    return core->leader() != raft::kNoNode &&
           (core->leader() != core->self() || core->effective()) &&
           std::ranges::none_of(job.entries, [&](raft::Index entry) {
             return links_.copies.is_unreadable(uid, entry);
           });
  if (core->leader() != raft::kNoNode && core->leader() != core->self())
    return make_error(Errc::conflict, "another node leads the queue now: type the command again");
  // No other copy has a log, but this log may still name other voters.
  if (job.stage == Stage::reopening && core->leader() == raft::kNoNode &&
      (core->config().joint() || core->config().voters != std::vector{core->self()}))
    if (auto taken = links_.replica.take_over(uid); !taken) return taken.error();
  if (!core->effective()) return false;
  if (job.stage == Stage::reopening) {
    if (job.stream || !job.recounts) return true;
    stop_serving(uid, job);  // its bytes are counted anew
    return false;
  }
  if (job.stage == Stage::electing && core->term() > job.term) {
    job.stage = Stage::counting;
    job.term = core->term();
  }
  if (job.stage == Stage::electing) return false;
  if (core->term() != job.term)
    return make_error(Errc::conflict, "the queue had an election: type the command again");
  if (job.stage != Stage::counting) return false;
  auto counted = count_some(uid, job);
  if (counted && *counted) remove_lost(uid, job);
  return counted ? Result<bool>(false) : counted;
}

/// A removal record states the size of its bodies. The size of the lost bodies is the queue's total
/// minus all readable bodies, so the whole queue is read. Returns true when the reading is
/// complete.
Result<bool> QueueRepair::count_some(QueueUid uid, Job& job) {
  const auto ledger = machine(uid)->ledger();
  if (!ledger) return true;
  const broker::RunTable& runs = ledger->runs();
  raft::Index failed_at = 0;
  const auto fetch = [&](raft::Index index) {
    return links_.replica.entry(uid, failed_at = index);
  };
  for (std::uint64_t work = 0; work < kCountedBytesPerTurn;) {
    const broker::Range live = ledger->recorded().live.next_from(job.counted_to);
    if (live.end == 0) return true;
    const broker::Run& run = runs.at(runs.find(live.first, 0));
    if (std::ranges::binary_search(job.entries, raft::Index{run.index})) {
      ledger->recorded().live.each(run.first, run.end(),
                                   [&](broker::Range range) { job.lost.push_back(range); });
    } else if (const auto bytes = live_body_bytes(*ledger, run, fetch)) {
      job.readable_bytes += *bytes;
    } else if (bytes.error().code == Errc::unavailable) {
      return false;  // another copy is asked for it
    } else {
      return make_error(Errc::corruption,
                        fmt::format("log entry {} is unreadable, too: type the same command with "
                                    "--dry-run again",
                                    failed_at));
    }
    job.counted_to = run.end();
    job.deadline_ms = links_.clock.steady_ms() + kRepairStageMs;
    work += run.bytes + kCountedRunBytes;
  }
  links_.want_turn();
  return false;
}

void QueueRepair::remove_lost(QueueUid uid, Job& job) {
  const auto ledger = machine(uid)->ledger();
  const std::uint64_t all = ledger ? ledger->recorded().tally.bytes : 0;
  std::vector<broker::Range> ranges;
  for (const broker::Range& range : job.lost) {
    if (!ranges.empty() && ranges.back().end == range.first)
      ranges.back().end = range.end;
    else
      ranges.push_back(range);
  }
  job.stage = Stage::removing;
  auto record = broker::codec::encode_remove(broker::codec::Gone::settled,
                                             all - std::min(all, job.readable_bytes), ranges);
  links_.replica.propose(uid, job.term, {raft::Slice::of(std::move(record))},
                         [this, uid](const Result<raft::Index>& applied) {
                           const auto found = jobs_.find(uid);
                           if (!applied || found == jobs_.end()) return;  // advance() says why
                           found->second.stage = Stage::removed;
                           links_.want_turn();
                         });
}

}  // namespace warren::queue_logs
