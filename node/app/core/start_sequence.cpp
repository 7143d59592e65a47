#include "node/app/core/start_sequence.h"

#include <utility>
#include <vector>

#include "cluster/membership/advice.h"
#include "cluster/replica/takeover.h"
#include "node/app/core/node_core.h"
#include "node/queues/references/body_links.h"
#include "node/upgrade/journal_adoption.h"

namespace warren::server {

namespace {

/// After the majority is lost, the metadata group continues with this node's data. So does every
/// queue with a copy on this node, unless other survivors may have better copies.
Result<void> take_over_groups(storage::Store& store, raft::NodeId self, bool alone, Logger& log) {
  if (auto taken = replica::take_over(store, kMetadataGroup, self); !taken || !alone) return taken;
  const auto queues = replica::take_over_all(store, self);
  if (!queues) return queues.error();
  if (*queues > 0)
    log.warning(
        LogArea::queue,
        "{} queues also had copies on the removed nodes; they continue with this node's copies",
        *queues);
  return {};
}

}  // namespace

void StartSequence::begin(Done done) {
  done_ = std::move(done);
  if (auto opened = open_group(); !opened) return finish(opened);
  core_.group().boot(then(&StartSequence::complete_catalogue),
                     std::bind_front(&StartSequence::log_wait, this));
}

void StartSequence::finish(Result<void> result) {
  if (is_running()) std::exchange(done_, nullptr)(std::move(result));
}

/// The metadata group answers inside its turn, during which the core must not change. The next step
/// is therefore deferred.
StartSequence::Done StartSequence::then(void (StartSequence::*step)()) {
  return [this, step](const Result<void>& result) {
    core_.links().loop.defer(
        core_.while_up([this, step, result] { result ? (this->*step)() : finish(result); }));
  };
}

Result<void> StartSequence::open_group() {
  const NodeCore::Links& links = core_.links();
  if (links.identity.taking_over)
    if (auto taken =
            take_over_groups(links.store, links.identity.self, !links.identity.joins, links.log);
        !taken)
      return taken;
  if (auto opened = core_.group().open(); !opened) return opened;
  if (core_.group().has_group()) return {};
  if (links.identity.synced)
    return make_error(Errc::corruption, "this node's store in " + links.settings.data_dir +
                                            "/store is gone or empty, but the node belongs to a "
                                            "cluster and may have voted there, so it "
                                            "must not start with its old identity");
  return links.identity.joins ? core_.group().join() : core_.group().found();
}

void StartSequence::log_wait(const std::string& why) const {
  const NodeCore::Links& links = core_.links();
  links.log.info(
      LogArea::cluster,
      "waiting for the cluster's metadata: {} (the lines 'peer not reached' say why). "
      "If those nodes were "
      "renamed, type 'rabbitmqctl -n {} rename_cluster_node OLD NEW' on each stopped "
      "node; otherwise start them; {}",
      why, links.settings.node_name,
      membership::way_out({links.settings.node_name, links.identity.ram, links.identity.synced}));
}

/// A founder enters its cluster with the feature flags, which determine how queues are made.
/// Durable queues that exist only in this node's journal get Raft groups, if the cluster has them.
void StartSequence::complete_catalogue() {
  const NodeCore::Links& links = core_.links();
  // The group starts serving before the queues are recovered, which takes a while. Changes that
  // other nodes make in the meantime then wait for this node.
  if (links.identity.serves) core_.group().serve();
  Done done = then(&StartSequence::greet_peers);
  if (core_.broker().catalogue().cluster().id.empty())
    return core_.broker().apply_all(links.identity.introduction, std::move(done));
  std::vector<metadata::Command> commands;
  for (const auto& [name, vhost] : core_.broker().catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues)
      if (const auto& def = *kept; !links.identity.ram && def.type != metadata::QueueType::stream &&
                                   !def.moves() && def.home == links.identity.self.value &&
                                   core_.placement().has_copies(def)) {
        const auto fits = upgrade::fits_a_group(links.store, def.uid);
        if (!fits) return done(fits.error());
        if (*fits)
          commands.push_back(metadata::ChangeReplica{def.uid, def.home,
                                                     metadata::ChangeReplica::What::begin,
                                                     core_.placement().wanted_copies(def)});
        else
          links.log.warning(
              LogArea::queue,
              "queue '{}' in vhost '{}' keeps its one copy: an earlier release stored a "
              "message or a transaction of "
              "more than 47 MiB in it. Restart this node when that is consumed, and the "
              "queue gets copies",
              def.name, def.vhost);
      }
  if (commands.empty()) return done({});
  links.log.info(LogArea::queue,
                 "{} durable queues of an earlier release get copies on other disc nodes",
                 commands.size());
  core_.broker().apply_all(std::move(commands), std::move(done));
}

/// A new leader asks the nodes that it can reach what their clients hold, so this node connects to
/// them before it can lead a queue.
void StartSequence::greet_peers() {
  constexpr Millis kLongestMs = 500;  // a peer that is also starting does not answer
  const NodeCore::Links& links = core_.links();
  if (links.identity.queues != nullptr)
    core_.broker().pipes().start(links.identity.incarnation, core_.group().body_links().pipes());
  await_greetings(links.loop.steady_ms() + kLongestMs);
}

void StartSequence::await_greetings(Millis until) {
  constexpr Millis kPollMs = 5;
  Scheduler& loop = core_.links().loop;
  if (core_.broker().pipes().greeted() || loop.steady_ms() >= until) return bring_up();
  loop.after(kPollMs, core_.while_up([this, until] { await_greetings(until); }));
}

void StartSequence::bring_up() {
  const NodeCore::Links& links = core_.links();
  const config::Settings& settings = links.settings;
  if (auto adopted = adopt_logs(); !adopted) return finish(adopted);
  const queue_logs::ConfirmOptions confirms{
      .least_discs = static_cast<std::size_t>(settings.queues.min_confirm_discs),
      .patience_ms = settings.storage.fsync_deadline_ms + settings.cluster.suspect_max_ms,
      .failed_disc_ms = settings.storage.fsync_deadline_ms};
  if (auto up = core_.stack().bring_up(core_.group().replica(), confirms); !up) return finish(up);
  links.shell.begin_background_reads();
  if (!links.identity.serves) return finish({});
  links.shell.prepare_for_clients([this](const Result<void>& prepared) {
    if (is_running()) finish(prepared ? core_.links().shell.open_ports() : prepared);
  });
}

/// Converts the logs of queues that predate Raft groups, including a conversion that a crash
/// interrupted.
Result<void> StartSequence::adopt_logs() {
  const NodeCore::Links& links = core_.links();
  auto& replica = core_.group().replica();
  for (const auto& [name, vhost] : core_.broker().catalogue().vhosts())
    for (const auto& [queue_name, kept] : vhost.queues) {
      const auto& def = *kept;
      if (def.type == metadata::QueueType::stream || !def.has_copy(links.identity.self.value) ||
          replica.core(def.uid) != nullptr)
        continue;
      const bool quorum = def.type == metadata::QueueType::quorum;
      const auto adopted = upgrade::adopt_log(links.store, def.uid, links.identity.self, quorum);
      if (!adopted) return adopted.error();
      if (!*adopted) continue;
      if (auto opened = replica.open(def.uid, core_.queue_groups().make_machine(def.uid)); !opened)
        return opened;
    }
  return {};
}

}  // namespace warren::server
