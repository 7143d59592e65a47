#pragma once
// The operators who look at messages, or act on single ones, while the traffic lasts.

#include <memory>

#include "tests/simulation/combined/clients/api_line.h"

namespace warren::simulation::combined {

/// Pauses and resumes the queue again and again.
std::unique_ptr<ApiUser> make_pauser(Scene& scene, QueueId queue);
/// Removes messages of the queue, moves them to other queues, or sends its dead letters back.
std::unique_ptr<ApiUser> make_mover(Scene& scene, QueueId queue);
/// Moves all ready messages of the source to the target, again and again.
std::unique_ptr<ApiUser> make_bulk_mover(Scene& scene, const Queue& source, const Queue& target);
/// Lists, cancels and releases the delayed messages of the flow. In the finish, it releases all.
std::unique_ptr<ApiUser> make_delay_operator(Scene& scene, const Flow& flow);
/// Asks for the listings and figures of random queues, and exports the definitions.
std::unique_ptr<ApiUser> make_observer(Scene& scene);
/// Takes the queue out of service now and then. It then retries it, or saves, deletes and restores
/// it.
std::unique_ptr<ApiUser> make_rescuer(Scene& scene, QueueId queue);
/// Backs up all queues of the flow together, again and again.
std::unique_ptr<ApiUser> make_flow_backup(Scene& scene, const Flow& flow);
/// Does the chores of the flow again and again.
std::unique_ptr<ApiUser> make_administrator(Scene& scene, const Flow& flow);
/// Deletes the flow's virtual host or super stream now and then, and adds it again.
std::unique_ptr<ApiUser> make_flow_remover(Scene& scene, const Flow& flow);
/// Deletes the flow's MQTT session or clears its retained messages, and saves and loads both.
std::unique_ptr<ApiUser> make_mqtt_operator(Scene& scene, const Flow& flow);
/// Asks for the offset that the stream's reader has stored, and resets it.
std::unique_ptr<ApiUser> make_offset_resetter(Scene& scene, const Queue& stream);
/// Add a virtual host that the clients may use.
std::vector<metadata::Command> vhost_commands(const std::string& vhost);
/// Runs the shovels and federation links of the catalogue while the node leads the metadata.
std::unique_ptr<whole_nodes::AppService> make_bridge_service(whole_nodes::App& app,
                                                             History& history);
/// Defines the link from the flow's entry to its exchange. If it `is_foreign`, it makes no commits.
metadata::Command upstream_command(const Flow& flow, int prefetch, bool is_foreign);
/// Defines a link that always has demand.
metadata::Command queue_link_command(const Queue& source, const Queue& target, int prefetch);
/// Defines a shovel within the cluster.
metadata::Command shovel_command(const Queue& source, const Queue& target, int prefetch);
metadata::Command shovel_deletion(const Queue& source);
/// Restarts the shovel of this queue, or the link of this exchange, on each node that runs it.
void restart_bridge(Site& site, const std::string& name);

/// The node's endpoint of the queue if the node serves that queue, or null.
inline std::shared_ptr<broker::ServedQueue> served_queue(broker::Broker& broker,
                                                         const Queue& queue) {
  const auto* def = broker.catalogue().find_queue("/", queue.name);
  return def == nullptr ? nullptr : broker.queues().served(def->uid);
}

}  // namespace warren::simulation::combined
