// What an app keeps on disc: its store opened and closed, queues brought up from it (once the other
// nodes are greeted), checkpoints, logs of queues.
#include <chrono>
#include <filesystem>

#include "node/app/app.h"
#include "node/broker/groups_owner.h"
#include "node/queues/logs/adopt.h"
#include "storage/disc/disc_store.h"
#include "storage/journal/thread_committer.h"
#include "storage/memory/memory_store.h"

namespace warren::server {

Result<void> App::open_store() {
  std::error_code ec;
  std::filesystem::create_directories(settings_.data_dir, ec);
  if (identity_.ram) {
    store_ = std::make_unique<storage::MemoryStore>();
  } else {
    storage::DiscOptions options;
    options.path = settings_.data_dir + "/store";
    room_ = std::make_shared<storage::Room>(options.path,
                                            storage::default_reserve(settings_.data_dir), log_);
    options.room = room_;
    options.log_write_buffer_bytes = static_cast<std::size_t>(settings_.storage.write_buffer);
    options.block_cache_bytes = static_cast<std::size_t>(settings_.storage.block_cache);
    options.scrub_interval = std::chrono::milliseconds(settings_.storage.scrub_interval_ms);
    options.vital_group = kMetadataGroup;
    options.on_broken = [this](const Error& why) {
      loop_.post([this, why] { store_failed(why); });
    };
    auto opened = storage::open_disc_store(std::move(options), log_);
    if (!opened) return opened.error();
    store_ = std::move(*opened);
    storage::ScratchOptions scratch;
    scratch.directory = settings_.data_dir + "/scratch";
    auto pages = PageArea::open(
        std::move(scratch),
        {loop_, log_, [this](metadata::QueueUid uid) { return broker_->queues().queue(uid); },
         [this] { return monitor_.disk_alarm(); }});
    if (!pages) return pages.error();
    pages_ = std::move(*pages);
  }
  committer_ =
      std::make_unique<storage::ThreadCommitter>(*store_, storage::CommitterOptions{}, log_);
  return {};
}

void App::complete_catalogue(std::function<void(Result<void>)> done) {
  if (broker_->catalogue().cluster().id.empty())
    return broker_->apply_all(std::move(identity_.introduction), std::move(done));
  std::vector<metadata::Command> commands;
  for (const auto& [name, vhost] : broker_->catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues)
      if (const auto& def = *kept; !identity_.ram && def.type != metadata::QueueType::stream &&
                                   !def.moves() && def.home == identity_.self.value &&
                                   has_copies(def)) {
        const auto fits = queue_logs::fits_a_group(*store_, def.uid);
        if (!fits) return done(fits.error());
        if (*fits)
          commands.push_back(metadata::ChangeReplica{
              def.uid, def.home, metadata::ChangeReplica::What::begin, wanted_copies(def)});
        else
          log_.warning(LogArea::queue,
                       "queue '{}' in vhost '{}' keeps its one copy: an earlier release stored a "
                       "message or a transaction of "
                       "more than 47 MiB in it. Restart this node when that is consumed, and the "
                       "queue gets copies",
                       def.name, def.vhost);
      }
  if (commands.empty()) return done({});
  log_.info(LogArea::queue,
            "{} durable queues of an earlier release get copies on other disc nodes",
            commands.size());
  broker_->apply_all(std::move(commands), std::move(done));
}

/// Of those queues, also when the node fell in between.
Result<void> App::adopt_logs() {
  auto& replica = group_->replica();
  for (const auto& [name, vhost] : broker_->catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues) {
      const auto& def = *kept;
      if (def.type == metadata::QueueType::stream || !def.has_copy(identity_.self.value) ||
          replica.core(def.uid) != nullptr)
        continue;
      const bool quorum = def.type == metadata::QueueType::quorum;
      const auto adopted = queue_logs::adopt_log(*store_, def.uid, identity_.self, quorum);
      if (!adopted) return adopted.error();
      if (!*adopted) continue;
      if (auto opened = replica.open(def.uid, queue_groups_->make_machine(def.uid)); !opened)
        return opened;
    }
  return {};
}

/// A new leader asks the nodes that it hears what their clients hold. So this node hears them
/// before it can lead a queue.
void App::greet_peers() {
  constexpr Millis kLongest = 500;  // one that is starting, too, does not answer yet
  if (identity_.queues != nullptr) broker_->pipes().start(identity_.incarnation, *identity_.queues);
  await_greetings(loop_.steady_ms() + kLongest);
}

void App::await_greetings(Millis until) {
  if (!start_done_) return;
  if (broker_->pipes().greeted() || loop_.steady_ms() >= until) return come_up();
  constexpr std::chrono::milliseconds kLook{5};
  ticker_.expires_after(kLook);
  ticker_.async_wait([this, until](boost::system::error_code ec) {
    if (ec) return;
    loop_.refresh();
    await_greetings(until);
  });
}

void App::come_up() {
  if (auto up = bring_up(); !up) return started(up);
  if (!identity_.serves) return started({});
  fresh_ = broker_->catalogue().users().empty() && broker_->catalogue().vhosts().empty();
  load_definitions(0);
}

/// The catalogue is complete: now each durable queue from its checkpoint and the records behind it.
Result<void> App::bring_up() {
  if (auto adopted = adopt_logs(); !adopted) return adopted;
  auto restored = stores_->restore([this] {
    queue_groups_->start(
        group_->replica(), std::make_unique<broker::GroupsOwner>(*broker_),
        {.least_discs = static_cast<std::size_t>(settings_.queues.min_confirm_discs),
         .patience_ms = settings_.storage.fsync_deadline_ms + settings_.cluster.suspect_max_ms});
    broker_->bring_up();
  });
  if (!restored) return restored;
  if (auto swept = journal_->sweep_retired(); !swept) return swept;
  // What was deleted while this node was down, or just before it fell.
  auto retired = journal_->retire_others([this](storage::GroupUid uid) {
    const auto* def = broker_->catalogue().find_queue(uid);
    return uid >= kMetadataGroup || broker_->queues().served().contains(uid) ||
           (def != nullptr && def->moves());
  });
  if (!retired) return retired;
  store_->floors_loaded();
  return {};
}

void App::write_checkpoints() {
  if (stopping_) return;
  const LongTurns::Watch watch(loop_.long_turns(), "checkpoints");
  journal_->write_checkpoints();
  auto both = std::make_shared<int>(2);
  const auto done = [this, both] {
    if (--*both == 0) store_->floors_current();
  };
  group_->replica().write_checkpoints(done);
  journal_->when_durable(done);
  loop_.want_turn();
}

/// Requires: down_, and nothing of the journal's is under way.
void App::close_store() {
  loop_.post([this] {
    store_->on_floors_wanted(nullptr);
    store_->close();
    auto done = std::move(stopped_);
    stopped_ = nullptr;
    done();
  });
}

}  // namespace warren::server
