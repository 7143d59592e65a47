#include "node/protocols/stomp/queues.h"

#include <utility>
#include <vector>

#include "base/error_cause.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/attribution.h"
#include "node/protocols/stomp/headers.h"

namespace warren::stomp {

namespace {

/// An exclusive queue does not count, because it ends with its connection in any case.
bool ends_with_subscribers(const metadata::QueueDef& def) {
  return def.auto_delete && !def.exclusive;
}

}  // namespace

bool is_durable_subscription(const Frame& frame) {
  return flag_of(frame, "durable", false) || flag_of(frame, "persistent", false);
}

Refusal missing_subscription_id() {
  return {"Missing Header", "Header 'id' is required for durable subscriptions"};
}

metadata::QueueDef DestinationQueues::definition(const std::string& name) const {
  metadata::QueueDef def;
  def.vhost = caller_.vhost_name();
  def.name = name;
  def.user = caller_.who().name;
  def.home = caller_.broker().options().self;
  return def;
}

void DestinationQueues::declare(metadata::QueueDef def, bool generated, const Then& then) {
  def.owner_connection = def.exclusive ? caller_.connection()->id() : 0;
  if (def.auto_delete && !def.exclusive && connection_.frame().command == "SUBSCRIBE") {
    const auto* known = caller_.broker().catalogue().find_queue(def.vhost, def.name);
    unconsumed_ = Unconsumed{def.name, known == nullptr ? 0 : known->uid};
  }
  const auto done = [this, then, name = def.exclusive ? "" : def.name](const Result<bool>& made) {
    if (!made || !*made) unconsumed_.reset();
    if (!made) return connection_.refuse(refusal_of(made.error()));
    created_ = *made ? name : "";
    then();
  };
  topology_.declare_queue({std::move(def), generated}, done);
}

/// `def` has the defaults for the headers that are absent.
void DestinationQueues::declare_with_headers(metadata::QueueDef def, const Then& then) {
  const Frame& frame = connection_.frame();
  auto arguments = queue_arguments_of(frame);
  if (!arguments) return connection_.refuse(arguments.error());
  def.arguments = std::move(*arguments);
  def.exclusive = flag_of(frame, "exclusive", def.exclusive);
  def.auto_delete = flag_of(frame, "auto-delete", def.auto_delete);
  declare(std::move(def), false, then);
}

/// Below level 4.3, programs written for earlier releases rely on two kinds of queue that RabbitMQ
/// makes exclusive. Those queues outlast their connection.
bool DestinationQueues::keeps_legacy_queues() const {
  return caller_.broker().catalogue().cluster().level < metadata::CompatLevel::v4_3;
}

/// RabbitMQ makes the queue of /exchange/ exclusive even if it is durable or named. A queue that is
/// shared already stays so.
bool DestinationQueues::wants_private_subscription(const std::string& name) const {
  if (keeps_legacy_queues() || !connection_.frame().find("destination")->starts_with("/exchange/"))
    return false;
  const auto* known = caller_.broker().catalogue().find_queue(caller_.vhost_name(), name);
  return known == nullptr || known->exclusive;
}

/// Whether the frame asks for a queue that is not durable. RabbitMQ makes such a queue exclusive
/// and auto-delete. A client may still share an existing queue that fits its headers.
bool DestinationQueues::wants_private_queue(const std::string& name) const {
  const Frame& frame = connection_.frame();
  bool durable = true;
  const bool only_marks_message = frame.command == "SEND" && keeps_legacy_queues();
  // The later header counts.
  for (const auto& [header, value] : frame.headers) {
    if (header != "durable" && header != "persistent") continue;
    const bool asked = flag_of(frame, header, durable);
    if (asked || header == "durable" || !only_marks_message) durable = asked;
  }
  if (durable) return false;
  const auto* known = caller_.broker().catalogue().find_queue(caller_.vhost_name(), name);
  return known == nullptr || known->exclusive ||
         known->durable != flag_of(frame, "durable", true) ||
         known->auto_delete != flag_of(frame, "auto-delete", false);
}

void DestinationQueues::declare_shared(const std::string& name, const Then& then) {
  if (const auto declared = declared_.find(name); declared != declared_.end()) {
    const broker::Broker& broker = caller_.broker();
    const auto* known = broker.catalogue().find_queue(caller_.vhost_name(), name);
    if (known != nullptr) declared->second = ends_with_subscribers(*known);
    // A queue that a late SEND brought back would have no subscriber whose end deletes it.
    if (declared->second && connection_.frame().command != "SUBSCRIBE") return then();
    if (known != nullptr &&
        caller_.broker().queue_deleter().state(known->uid) == broker::QueueDeleter::State::open)
      return then();
  }
  metadata::QueueDef def = definition(name);
  def.exclusive = def.auto_delete = wants_private_queue(name);
  def.durable = !def.exclusive && flag_of(connection_.frame(), "durable", true);
  declare_with_headers(std::move(def), [this, name, then] {
    if (declared_.size() >= kRememberedMax) declared_.clear();
    const auto* made = caller_.broker().catalogue().find_queue(caller_.vhost_name(), name);
    declared_[name] = made != nullptr && ends_with_subscribers(*made);
    then();
  });
}

void DestinationQueues::declare_for_subscription(const Destination& destination,
                                                 const Named& then) {
  const Frame& frame = connection_.frame();
  const bool durable = is_durable_subscription(frame);
  const std::string* id = frame.find("id");
  const std::string* chosen = frame.find("x-queue-name");
  if (durable && id == nullptr) return connection_.refuse(missing_subscription_id());
  if (chosen != nullptr && (chosen->empty() || chosen->size() > broker::kMaxNameBytes ||
                            chosen->find_first_of("\r\n") != std::string::npos))
    return connection_.refuse(invalid_header("x-queue-name", "one line of 1 to 255 bytes"));
  std::string name;
  if (chosen != nullptr)
    name = *chosen;
  else if (durable && destination.exchange == connection_.options().default_topic_exchange)
    name = durable_subscription_queue(destination.key, *id);
  else if (durable)
    name = durable_subscription_queue(destination_name(destination.exchange, destination.key, {}),
                                      *id);
  else
    name = caller_.broker().random_name(metadata::kStompQueuePrefix);
  metadata::QueueDef def = definition(name);
  def.durable = durable;
  def.auto_delete = true;
  def.exclusive = (!durable && chosen == nullptr) || wants_private_subscription(name);
  declare_with_headers(std::move(def), [name, then] { then(name); });
}

void DestinationQueues::declare_temporary(const Named& then) {
  const std::string name = caller_.broker().random_name("amq.gen-");
  metadata::QueueDef def = definition(name);
  def.exclusive = def.auto_delete = true;
  declare(std::move(def), true, [name, then] { then(name); });
}

void DestinationQueues::bind(const Destination& destination, const std::string& queue,
                             const std::function<void(const std::optional<Refusal>&)>& done) {
  metadata::BindingDef def;
  def.vhost = caller_.vhost_name();
  def.source = destination.exchange;
  def.destination = queue;
  def.routing_key = destination.key;
  topology_.bind(def, [this, done](const Result<void>& bound) {
    if (bound) return done(std::nullopt);
    Refusal refusal = refusal_of(bound.error());
    // RabbitMQ checks the topic permission of /topic/ by itself, and names no reply code then.
    if (connection_.frame().find("destination")->starts_with("/topic/") &&
        bound.error().cause == Cause::topic_refused)
      refusal.detail = bound.error().text;
    done(refusal);
  });
}

/// The queue stays if another client has begun to use it.
void DestinationQueues::refuse_subscription(const Refusal& refusal) {
  unconsumed_.reset();
  broker::Broker& broker = caller_.broker();
  const auto queue = created_.empty() ? nullptr : broker.endpoint(caller_.vhost_name(), created_);
  if (!queue) return connection_.refuse(refusal);
  broker::undo_declaration_as(
      broker, caller_.actor(), queue,
      [this, alive = caller_.alive(), refusal](const broker::QueueDeletion&) {
        if (!alive.expired()) connection_.refuse(refusal);
      });
}

/// The declaration may still be on its way. A node's proposals are applied in their order, so the
/// queue is looked up after a command without effect.
void DestinationQueues::abandon_subscription() {
  const auto abandoned = std::exchange(unconsumed_, std::nullopt);
  if (!abandoned) return;
  broker::Broker& broker = caller_.broker();
  auto clean_up = [&broker, vhost = caller_.vhost_name(), actor = caller_.actor(),
                   wanted = *abandoned](const std::vector<Result<void>>&) {
    const auto queue = broker.endpoint(vhost, wanted.name);
    if (!queue) return;
    const metadata::QueueDef& def = queue->def();
    if (def.uid != wanted.earlier_uid && def.auto_delete && !def.exclusive &&
        def.user == actor.user)
      broker::undo_declaration_as(broker, actor, queue, [](const broker::QueueDeletion&) {});
  };
  broker.env().propose({metadata::DeleteQueues{}}, std::move(clean_up), {});
}

void DestinationQueues::remove(const std::string& queue, bool is_awaited, const Then& then) {
  topology_.delete_queue(queue, {},
                         [this, then](const Result<broker::Figure>& removed) {
                           removed ? then() : connection_.refuse(refusal_of(removed.error()));
                         },
                         {.is_awaited = is_awaited});
}

}  // namespace warren::stomp
