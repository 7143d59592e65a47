#include "node/migration/definitions/topology_sync.h"

#include <fmt/format.h>

#include <utility>

namespace warren::migration {

namespace {

constexpr std::size_t kCopiedPerPass = 200;

}  // namespace

void TopologySync::tick() {
  if (const auto outcome = binding_ ? binding_->tick() : std::nullopt) {
    binding_.reset();
    on_sent(*outcome);
  }
  if (busy_ || context_.stopping || context_.record.phase == Phase::rehearsing ||
      compared_ == context_.estate->asked_at)
    return;
  busy_ = true;
  compared_ = context_.estate->asked_at;
  compare_with_cluster(
      context_.env, context_.estate, CopyHistory::keep,
      lifetime_.guard([this](const Result<ComparisonRef>& comparison) {
        if (!comparison) return end_pass(comparison.error());
        commit_all(context_.env, (*comparison)->updates,
                   lifetime_.guard([this, compared = *comparison](const Result<void>& stored) {
                     stored ? reconcile(compared) : end_pass(stored);
                   }));
      }));
}

/// A binding is transient if one of its ends is.
bool TopologySync::is_transient(const Definition& definition) const {
  if (definition.section != "bindings") return !flag_in(definition.value, "durable");
  const metadata::Catalogue& catalogue = context_.env.catalogue();
  const ObjectName name = queue_of(definition);
  const auto* source = catalogue.find_exchange(name.vhost, text_in(definition.value, "source"));
  const auto* queue = catalogue.find_queue(name.vhost, name.name);
  return (source != nullptr && !source->durable) || (queue != nullptr && !queue->durable);
}

void TopologySync::reconcile(ComparisonRef comparison) {
  std::set<std::string> shared;
  // Clients that go back need the objects that were removed from the old broker after they had
  // left.
  const bool restores_old = context_.record.phase == Phase::returning;
  for (const auto* lone : {&comparison->only_old, &comparison->only_here})
    for (const Definition& definition : *lone)
      if ((definition.was_copied && !(restores_old && lone == &comparison->only_here)) ||
          shared_before_.contains(definition.identity) ||
          (last_ && last_->on_both.contains(definition.identity)))
        shared.insert(definition.identity);
  if (std::exchange(restarted_, false))
    for (const Definition& definition : comparison->only_here)
      if (is_transient(definition)) shared.erase(definition.identity);
  shared_before_ = std::move(shared);
  release_in_background(context_.env, std::exchange(last_, std::move(comparison)));

  for (const Definition& definition : choose(last_->only_here, Side::here)) {
    requests_.push_back({definition.identity,
                         {HttpMethod::post, "definitions", export_text(definition)},
                         binding_beyond_json(context_.env.catalogue(), definition)});
    // The application that has declared this queue uses this cluster already.
    if (context_.record.gradual && definition.section == "queues")
      context_.moved.add(queue_of(definition), MovedQueues::Reason::used_here);
  }
  const std::vector<Definition> arriving = choose(last_->only_old, Side::old);
  has_copied_ = !requests_.empty();
  if (arriving.empty()) return send_next();
  import_here(context_.env, import_text(arriving, *context_.estate), Import::apply,
              lifetime_.guard([this, arriving](const Result<Body>& result) {
                if (!result) return end_pass(result.error());
                for (const Definition& definition : arriving)
                  shared_before_.insert(definition.identity);
                send_next();
              }));
}

/// `lone` has the objects that only `side` has.
std::vector<Definition> TopologySync::choose(const std::vector<Definition>& lone, Side side) {
  std::vector<Definition> chosen;
  std::set<ObjectName> revived;
  for (const Definition& definition : lone) {
    if (!is_topology(definition) || refused_.contains(definition.identity) ||
        (side == Side::here && !belongs_on_old(definition)))
      continue;
    if (shared_before_.contains(definition.identity)) {
      if (definition.section == "queues" && revives(definition, side))
        revived.insert(queue_of(definition));
      // An auto-delete exchange goes with its last binding, without any client's wish.
      const bool is_needed = definition.section == "exchanges"
                                 ? flag_in(definition.value, "auto_delete")
                                 : revived.contains(queue_of(definition));
      if (!is_needed) continue;
      shared_before_.erase(definition.identity);
    }
    if (chosen.size() < kCopiedPerPass) chosen.push_back(definition);
  }
  return chosen;
}

/// This cluster may have other tenants. RabbitMQ lets nobody declare a queue that begins with amq.
bool TopologySync::belongs_on_old(const Definition& definition) const {
  const ObjectName queue = queue_of(definition);
  if (!context_.estate->vhosts.contains(queue.vhost)) return false;
  if (queue.name.empty() || context_.estate->queues.contains(queue)) return true;
  const metadata::QueueDef* def = context_.env.catalogue().find_queue(queue.vhost, queue.name);
  return def != nullptr && def->uid >= context_.record.first_uid && !queue.name.starts_with("amq.");
}

/// The queue is gone from the other side. An auto-delete queue has then lost its last consumer
/// there, and ends on this side too unless it has one here.
bool TopologySync::revives(const Definition& queue, Side side) {
  const ObjectName name = queue_of(queue);
  const QueueMove* move = queues_.find(name);
  if (move == nullptr) return false;
  const Sample& sample = move->use().sample(side);
  if (sample.consumers != 0) return true;
  if (!flag_in(queue.value, "auto_delete") || !move->use().has_had_consumers())
    return sample.ready != 0;
  if (side == Side::old)
    requests_.push_back(
        {"",
         {HttpMethod::remove, api_path({"queues", name.vhost, name.name}) + "?if-unused=true"}});
  else
    context_.env.call("delete_queue",
                      {{{"vhost", name.vhost}, {"name", name.name}, {"if_unused", true}}},
                      [](const Result<Body>&) {});
  return false;
}

/// The objects go one by one, because the old broker abandons a document at its first refusal.
void TopologySync::send_next() {
  if (requests_.empty()) return end_pass({});
  if (const auto& binding = requests_.front().binding) {
    binding_ = std::make_unique<BindingCall>(context_, *binding);
    return;
  }
  context_.old.send(requests_.front().http,
                    lifetime_.guard([this](const Result<std::string>& answer) {
                      answer ? on_sent({}) : on_sent(answer.error());
                    }));
}

void TopologySync::on_sent(const Result<void>& result) {
  if (!result && result.error().code == Errc::unavailable) return end_pass(result);
  const std::string& identity = requests_.front().identity;
  if (result)
    shared_before_.insert(identity);
  else if (!identity.empty() && refused_.size() < kCopiedPerPass)
    refused_[identity] = result.error().text;
  requests_.pop_front();
  send_next();
}

void TopologySync::end_pass(const Result<void>& result) {
  busy_ = false;
  requests_.clear();
  error_ = result ? "" : result.error().text;
  if (result && (!has_copied_ || context_.record.phase != Phase::returning))
    complete_since_ = compared_;
}

void TopologySync::report(Report& report) const {
  if (context_.record.phase == Phase::rehearsing) return;
  if (busy_) ++report.busy;
  if (complete_since_ < report.since) ++report.unchecked;
  if (!error_.empty()) report.obstacles.add("new definitions cannot be copied: " + error_);
  for (const auto& [identity, reason] : refused_)
    report.warnings.add(fmt::format("the old broker has refused the {}: {}", identity, reason));
}

}  // namespace warren::migration
