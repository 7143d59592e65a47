#include "node/app/core/start_sequence.h"

#include <functional>
#include <utility>

#include "cluster/membership/advice.h"
#include "cluster/replica/takeover.h"
#include "node/app/core/node_core.h"
#include "node/queues/references/body_links.h"
#include "node/upgrade/stored_data.h"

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

upgrade::StoredData stored_data(const NodeCore& core) {
  const NodeCore::Links& links = core.links();
  return {core.broker().catalogue(), links.store, links.log, links.identity.self,
          links.identity.ram};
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

/// A founder enters its cluster with all stable feature flags.
void StartSequence::complete_catalogue() {
  const NodeCore::Links& links = core_.links();
  // The group starts serving before the queues are recovered, which takes a while. Changes that
  // other nodes make in the meantime then wait for this node.
  if (links.identity.serves) core_.group().serve();
  if (!core_.broker().catalogue().cluster().id.empty()) return upgrade_catalogue();
  core_.broker().apply_all(links.identity.introduction, then(&StartSequence::upgrade_catalogue));
}

/// The queues rely on the result. A failure, such as the loss of the majority or the deletion of a
/// queue, therefore only repeats the step.
void StartSequence::upgrade_catalogue() {
  const auto on_result = [this](const Result<void>& result) {
    constexpr Millis kRetryMs = 2'000;
    if (result) return then(&StartSequence::greet_peers)(result);
    if (!is_running()) return;
    core_.links().log.warning(LogArea::cluster, "the upgrade of the metadata will be repeated: {}",
                              result.error().text);
    core_.links().loop.after(kRetryMs, core_.while_up([this] { upgrade_catalogue(); }));
  };
  const auto copies = std::bind_front(&QueuePlacement::wanted_copies, &core_.placement());
  core_.broker().apply_all(upgrade::catalogue_commands(stored_data(core_), copies), on_result);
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
  const auto make_machine =
      std::bind_front(&queue_logs::QueueGroups::make_machine, &core_.queue_groups());
  if (auto made = upgrade::adopt_logs(stored_data(core_), core_.group().replica(), make_machine);
      !made)
    return finish(made);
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

}  // namespace warren::server
