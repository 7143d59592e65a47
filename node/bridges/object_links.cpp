#include "node/bridges/object_links.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "node/net/socket_session.h"
#include "node/queues/queue/served_queue.h"

namespace warren::server {

namespace {

/// Consumers become busy and idle without notice, so they are examined again after this time.
constexpr Millis kExamineConsumersAgain = 200;
/// A queue with more consumers is assumed to have one that is not a federation link.
constexpr std::uint64_t kExaminedConsumersMax = 256;

/// Returns nothing if the object has been deleted.
std::optional<federation::Downstream> describe_downstream(const broker::Broker& broker,
                                                          const FederatedName& name) {
  federation::Downstream out;
  out.cluster = broker.options().cluster_name;
  out.vhost = name.vhost;
  out.name = name.name;
  if (name.is_queue) {
    const auto* queue = broker.catalogue().find_queue(name.vhost, name.name);
    if (queue == nullptr) return std::nullopt;
    out.kind = federation::Downstream::Kind::queue;
    out.durable = queue->durable;
    out.auto_delete = queue->auto_delete;
    out.exclusive = queue->exclusive;
    out.arguments = queue->arguments;
    if (queue->type != metadata::QueueType::classic)
      out.arguments.set("x-queue-type",
                        FieldValue(std::string(metadata::queue_type_name(queue->type))));
    return out;
  }
  const auto* exchange = broker.catalogue().find_exchange(name.vhost, name.name);
  if (exchange == nullptr) return std::nullopt;
  out.exchange_type = exchange->type;
  out.durable = exchange->durable;
  out.auto_delete = exchange->auto_delete;
  out.arguments = exchange->arguments;
  return out;
}

bool same_downstream(const federation::Downstream& a, const federation::Downstream& b) {
  return a.queue_owner == b.queue_owner &&
         std::tie(a.cluster, a.exchange_type, a.durable, a.auto_delete, a.exclusive, a.arguments) ==
             std::tie(b.cluster, b.exchange_type, b.durable, b.auto_delete, b.exclusive,
                      b.arguments);
}

enum class Address : std::uint8_t { same, any };

/// Whether both upstreams lead to the same exchange or queue. A broker can have many addresses, so
/// only `Address::any` finds all such pairs, and only `Address::same` is certain.
bool same_source(const FederatedName& object, const SelectedUpstream& one,
                 const SelectedUpstream& other, Address address = Address::same) {
  const auto &a = one.settings(), &b = other.settings();
  if (!a || !b || upstream_object_name(object, *a) != upstream_object_name(object, *b))
    return false;
  return std::ranges::find_first_of(a->uris, b->uris, [address](const auto& x, const auto& y) {
           const bool same_address = x.host == y.host && (x.port == y.port || x.tls != y.tls);
           return x.vhost == y.vhost && (same_address || address == Address::any);
         }) != a->uris.end();
}

}  // namespace

ObjectLinks::ObjectLinks(SocketShared& shared, FederatedName name, FederationCounts& counts,
                         std::function<void()> want_review)
    : shared_(shared),
      name_(std::move(name)),
      counts_(counts),
      want_review_(std::move(want_review)) {}

bool ObjectLinks::review(const FederatedObject* planned, const Conditions& conditions) {
  std::erase_if(ending_, [](const auto& run) { return run->over(); });
  const auto described = describe_downstream(shared_.broker, name_);
  if (!described) planned = nullptr;
  federation::Downstream downstream = described.value_or(federation::Downstream());
  auto_delete_ = downstream.auto_delete;
  exclusive_ = downstream.exclusive;
  downstream.queue_owner = conditions.queue_owner;
  active_ = planned != nullptr && conditions.here;
  waits_for_room_ = false;

  for (auto at = runs_.begin(); at != runs_.end(); ++at) {
    const FederationRun::Definition& running = at->second->definition();
    const SelectedUpstream* wanted = nullptr;
    if (planned != nullptr)
      if (const auto found = planned->selection->upstreams.find(at->first);
          found != planned->selection->upstreams.end())
        wanted = found->second.get();
    if (active_ && wanted != nullptr && *wanted == *running.upstream &&
        same_downstream(downstream, running.downstream))
      continue;
    FederationRun& run = *ending_.emplace_back(std::move(at->second));
    runs_.erase(at);
    if (wanted == nullptr) run.emit("federation.link.removed");
    run.finish(needs_clean_up(run, planned, downstream));
    return true;
  }
  if (planned == nullptr || !conditions.here) return false;

  downstream.policy = planned->selection->policy;
  for (const auto& [key, upstream] : planned->selection->upstreams) {
    FederationRun* run = find(key);
    if (run == nullptr && !conditions.has_room) {
      waits_for_room_ = true;
    } else if (run == nullptr && !is_ending(key, *upstream)) {
      auto made = std::make_unique<FederationRun>(
          shared_, FederationRun::Definition{name_, key, upstream, downstream}, counts_,
          want_review_);
      run = runs_.emplace(key, std::move(made)).first->second.get();
      if (name_.is_queue) run->set_demand(demand_);
    }
    if (run == nullptr || !run->prepares()) continue;
    run->prepare();
    return true;
  }
  return false;
}

/// The upstream queue stays, with its messages, if a planned link can or might go on with it.
bool ObjectLinks::needs_clean_up(const FederationRun& run, const FederatedObject* planned,
                                 const federation::Downstream& downstream) const {
  if (planned == nullptr) return true;
  const FederationRun::Definition& old = run.definition();
  bool continues = false, has_other_address = false;
  for (const auto& [key, next] : planned->selection->upstreams) {
    // Invalid settings, which only an import can bring, will probably be corrected.
    if (next->settings() ? same_source(name_, *next, *old.upstream) : key == old.key)
      continues = true;
    else if (key == old.key)
      has_other_address = same_source(name_, *next, *old.upstream, Address::any);
  }
  if (!continues && !has_other_address) return true;
  if (downstream.queue_owner != old.downstream.queue_owner)
    warn_of_left_queue(run, "this cluster has a new name");
  else if (!continues)
    warn_of_left_queue(run, "the upstream has a new address, which may be that of another broker");
  return false;
}

void ObjectLinks::warn_of_left_queue(const FederationRun& run, const char* cause) const {
  const FederationRun::Definition& old = run.definition();
  const auto& settings = old.upstream->settings();
  if (name_.is_queue || !settings) return;
  shared_.broker.log().warning(
      LogArea::general,
      "the federation link of exchange '{}' in vhost '{}' leaves its queue on {}, because {}. The "
      "queue's name begins with 'federation: {} -> {}'. If it gets no consumer, it keeps growing: "
      "move its messages and delete it",
      name_.name, name_.vhost, settings->uris.front().shown, cause,
      upstream_object_name(name_, *settings), old.downstream.queue_owner);
}

bool ObjectLinks::is_ending(const std::string& key, const SelectedUpstream& upstream) const {
  return std::ranges::any_of(ending_, [&](const auto& run) {
    const FederationRun::Definition& old = run->definition();
    return old.key == key || same_source(name_, upstream, *old.upstream);
  });
}

/// The consumers of other links have a negative priority and do not count. Otherwise two queues
/// that federate each other would pass their messages back and forth.
std::size_t ObjectLinks::follow_consumers(const broker::ServedQueue& queue) {
  const std::uint64_t count = queue.depth().consumers;
  const Millis now = shared_.loop.steady_ms();
  if (count == consumers_ && now - examined_ms_ < kExamineConsumersAgain) return 0;
  consumers_ = count;
  examined_ms_ = now;
  const bool examines = count > 0 && count <= kExaminedConsumersMax;
  const bool is_empty = queue.depth().ready == 0;
  bool has_consumer = count > 0 && !examines, has_idle_consumer = has_consumer;
  if (examines)
    for (const auto& consumer : queue.consumers()) {
      const auto& spec = consumer.spec;
      feeds_a_link_ = feeds_a_link_ || spec.priority < 0;
      if (!consumer.active || spec.priority < 0) continue;
      has_consumer = true;
      if (spec.no_ack || spec.prefetch == 0 || consumer.unacked < spec.prefetch)
        has_idle_consumer = true;
    }
  // With a backlog, the link decides by how fast the queue shrinks. That rate is misleading if
  // another link takes messages from the queue. A pause would delete an auto-delete queue upstream.
  const bool link_decides = auto_delete_ || (!feeds_a_link_ && !is_empty);
  const bool demand = link_decides ? has_consumer : is_empty && has_idle_consumer;
  // The link of an exclusive queue cannot ask for its length, so it is told of each empty queue.
  if (std::exchange(demand_, demand) != demand || (exclusive_ && is_empty && demand))
    for (const auto& [key, run] : runs_) run->set_demand(demand);
  return examines ? count : 0;
}

void ObjectLinks::binding_changed(const metadata::BindingDef& binding, bool added) {
  for (const auto& [key, run] : runs_) run->binding_changed(binding, added);
}

void ObjectLinks::tick() {
  for (const auto& [key, run] : runs_) run->tick();
  for (const auto& run : ending_) run->tick();
}

FederationRun* ObjectLinks::find(const std::string& key) const {
  const auto found = runs_.find(key);
  return found == runs_.end() ? nullptr : found->second.get();
}

FederationRun* ObjectLinks::find_by_id(const std::string& id) const {
  for (const auto& [key, run] : runs_)
    if (run->id() == id) return run.get();
  return nullptr;
}

}  // namespace warren::server
