#include "tests/simulation/combined/backup_taker.h"

#include <algorithm>
#include <utility>

#include "node/backup/restored_transfers.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

constexpr Micros kJobPatience = 3 * kSecond;

broker::ContentsSlice decode_saved_slice(std::string_view bytes) {
  auto slice = broker::decode_slice(bytes);
  if (!slice) throw Violation{"backup-is-whole", slice.error().text};
  return std::move(*slice);
}

}  // namespace

BackupTaker::BackupTaker(Site& site, Scene& scene, QueueId queue, Timing timing)
    : site_(site),
      scene_(scene),
      queue_(queue),
      timing_(timing),
      next_at_(site.world.now() + site.world.prng.between(5, 35) * kSecond) {
  tick();
}

void BackupTaker::save() {
  next_at_ = 0;
  begin_backup();
}

void BackupTaker::restore() {
  next_at_ = 0;
  scene_.history.backups.at(saved_).is_restored = true;
  load_saved_slices();
}

/// The decisions get their numbers as in the tool. The receipts keep those of their live sources.
void BackupTaker::load_saved_slices() {
  backup::BackupSummary file;
  file.queues.push_back(summary_);
  constexpr std::uint64_t kBeganMs = 1'700'000'000'000;
  const backup::RestoredTransfers transfers(file, {}, kBeganMs + ++restores_);
  for (const std::string& bytes : slices_) {
    broker::ContentsSlice slice = decode_saved_slice(bytes);
    slice.transfers.decisions = transfers.decisions(0, slice.from, slice.next).decisions;
    slices_to_load_.push_back(broker::encode_slice(slice));
  }
}

void BackupTaker::tick() {
  World& world = site_.world;
  world.after(world.prng.between(1'000, 100'000), [this] { tick(); });
  whole_nodes::App* app = pick(world.prng, site_.machines())->app();
  if (app == nullptr || world.now() < next_at_) return;
  if (loaded_ < slices_to_load_.size()) return load_slice(*app);
  if (!is_reading_ && scene_.phase == Phase::traffic && timing_ == Timing::periodic) begin_backup();
  if (is_reading_) read_slice(*app);
}

void BackupTaker::begin_backup() {
  site_.world.trace("a backup of {} begins", scene_.history.queues[queue_].name);
  is_reading_ = true;
  backup_ = {queue_, {site_.world.now()}};
  uid_ = 0;
  request_ = {.max_bytes = pick<std::size_t>(site_.world.prng, {1'000, 10'000, 1 << 20}),
              .transfers = true};
  summary_ = {};
  positions_.clear();
  // The restore of many bursts in the smallest slices would outlast the run.
  if (std::ranges::any_of(scene_.plan.flow_of(queue_).publishers, &PublisherPlan::burst))
    request_.max_bytes = std::max<std::size_t>(request_.max_bytes, 10'000);
  slices_.clear();
}

void BackupTaker::read_slice(whole_nodes::App& app) {
  const auto* def = app.broker().catalogue().find_queue("/", scene_.history.queues[queue_].name);
  if (def == nullptr) return;
  if (uid_ != 0 && def->uid != uid_) begin_backup();  // The queue has been deleted.
  summary_.queue.uid = uid_ = def->uid;
  if (app.group().replica().core(uid_) == nullptr && !app.broker().queues().served(uid_)) return;
  const auto job = std::make_shared<broker::ReadJob>(app.contents_host(), *def, request_);
  run_job(
      app, [job] { return job->step(); }, [this, job] { take_slice(job->finish()); });
}

void BackupTaker::take_slice(broker::ReadOutcome outcome) {
  World& world = site_.world;
  History& history = scene_.history;
  const broker::ContentsSlice slice = decode_saved_slice(outcome.slice);
  for (broker::SliceWalk walk(slice); !walk.at_end(); walk.advance())
    for (broker::Position p = walk.position();
         const MessageId id : messages_of(history, walk.message())) {
      backup_.messages.insert(id);
      positions_[p++] = id;
    }
  for (const auto& decision : slice.transfers.decisions) summary_.transfers.add(decision);
  if (request_.until == 0) summary_.transfers.receipts = slice.transfers.receipts;
  summary_.parts = {{{}, slice.next}};
  world.trace("the backup of {} has read {} messages from {} on, of {} in the queue",
              history.queues[queue_].name, outcome.count, request_.from, outcome.messages);
  if (outcome.count != 0) slices_.push_back(std::move(outcome.slice));
  request_.from = outcome.next;
  if (request_.until == 0) request_.until = outcome.end;
  if (outcome.more) return;
  is_reading_ = false;
  backup_.span.end = world.now();
  if (history.queues[queue_].restored_into && slices_to_load_.empty() && !slices_.empty()) {
    load_saved_slices();
    backup_.is_restored = true;
  }
  saved_ = history.backups.size();
  history.backups.push_back(std::move(backup_));
  next_at_ = world.now() + world.prng.between(0, 8 * kSecond);
}

void BackupTaker::load_slice(whole_nodes::App& app) {
  const std::vector<Queue>& queues = scene_.history.queues;
  const std::string& name = queues[queues[queue_].restored_into.value_or(queue_)].name;
  const auto* def = app.broker().catalogue().find_queue("/", name);
  if (def == nullptr || def->uid == uid_ || !app.broker().queues().served(def->uid)) return;
  const broker::LoadRequest request{uid_, false, decode_saved_slice(slices_to_load_[loaded_])};
  const auto job = std::make_shared<broker::LoadJob>(app.contents_host(), *def, request);
  run_job(
      app, [job] { return job->step(); },
      [this, job, &name] {
        // A deposed leader lacks the last slices, so the tool repeats this one.
        if (job->outcome().gap) return;
        site_.world.trace("the restore has added {} messages to {}", job->outcome().added, name);
        // The tool repeats a slice whose answer it has not received.
        if (site_.world.prng.chance(4, 5)) ++loaded_;
      });
}

void BackupTaker::run_job(whole_nodes::App& app, Step step, std::function<void()> done) {
  next_at_ = site_.world.now() + kJobPatience;
  continue_job(app, ++attempt_, std::move(step), std::move(done));
}

void BackupTaker::continue_job(whole_nodes::App& app, std::uint64_t attempt, Step step,
                               std::function<void()> done) {
  app.loop().after(2, [this, &app, attempt, step = std::move(step), done = std::move(done)] {
    if (attempt != attempt_ || app.core().is_stopping()) return;
    const Result<broker::ContentsStep> stepped = step();
    app.want_turn();
    if (stepped && *stepped != broker::ContentsStep::done)
      return continue_job(app, attempt, step, done);
    next_at_ = 0;
    if (stepped) return done();
    if (stepped.error().code != Errc::unavailable && stepped.error().code != Errc::timeout)
      throw Violation{"backup-succeeds", stepped.error().text};
  });
}

}  // namespace warren::simulation::combined
