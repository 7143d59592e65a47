#pragma once
// The kinds of client. Each begins to act at once, and the plan must outlive it.

#include <memory>

#include "tests/simulation/combined/clients/api_line.h"

namespace warren::simulation::combined {

/// Declares the queue and its exchange. It then purges, deletes or unbinds the queue now and then.
std::unique_ptr<Client> make_owner(Scene& scene, const Flow& flow, const QueuePlan& queue);
/// Declares an altered queue with the arguments of any version that the queue has had.
std::unique_ptr<Client> make_declarer(Scene& scene, QueueId queue);
/// Declares an auto-delete or exclusive queue, consumes from it, leaves, and begins again.
std::unique_ptr<Client> make_tenant(Scene& scene, QueueId queue);
std::unique_ptr<Client> make_publisher(Scene& scene, const Flow& flow, const PublisherPlan& plan);
/// Commits messages for the result queues of the flow, and repeats none of them.
std::unique_ptr<Client> make_committing_publisher(Scene& scene, const Flow& flow);
/// Does one job at a time, and keeps further deliveries in a buffer.
std::unique_ptr<Client> make_worker(Scene& scene, QueueId queue, const WorkerPlan& plan);
/// Vanishes when it comes to a poisonous message, and may acknowledge the others by a timer.
std::unique_ptr<Client> make_crashing_worker(Scene& scene, QueueId queue, const WorkerPlan& plan);
std::unique_ptr<Client> make_amqp10_publisher(Scene& scene, const Flow& flow,
                                              const PublisherPlan& plan);
std::unique_ptr<Client> make_amqp10_worker(Scene& scene, QueueId queue, const WorkerPlan& plan);
std::unique_ptr<Client> make_stomp_publisher(Scene& scene, const Flow& flow,
                                             const PublisherPlan& plan);
std::unique_ptr<Client> make_stomp_worker(Scene& scene, QueueId queue, const WorkerPlan& plan);
/// These two use the stream protocol.
std::unique_ptr<Client> make_stream_publisher(Scene& scene, QueueId stream, bool is_named);
std::unique_ptr<Client> make_stream_reader(Scene& scene, QueueId stream, const WorkerPlan& plan);
std::unique_ptr<ApiUser> make_http_publisher(Scene& scene, const Flow& flow,
                                             const PublisherPlan& plan);
std::unique_ptr<ApiUser> make_http_worker(Scene& scene, QueueId queue, const WorkerPlan& plan);
/// These two use MQTT 3.1.1 with persistent sessions and QoS 1.
std::unique_ptr<Client> make_mqtt_publisher(Scene& scene, const Flow& flow,
                                            const PublisherPlan& plan);
std::unique_ptr<Client> make_mqtt_subscriber(Scene& scene, const Flow& flow,
                                             const QueuePlan& queue);

}  // namespace warren::simulation::combined
