#include "cluster/metadata/walk.h"

namespace warren::metadata {

BindingWalk BindingWalk::from(std::string vhost, std::string source) {
  BindingWalk walk(std::move(vhost));
  walk.next_.source = source;
  walk.source_ = std::move(source);
  return walk;
}

BindingWalk BindingWalk::to(std::string vhost, Destination destination) {
  BindingWalk walk(std::move(vhost));
  walk.next_.destination = destination.name;
  walk.next_.to_queue = destination.is_queue;
  walk.destination_ = std::move(destination);
  return walk;
}

BindingWalk BindingWalk::between(std::string vhost, std::string source, Destination destination,
                                 std::optional<std::string> routing_key) {
  BindingWalk walk = to(std::move(vhost), std::move(destination));
  walk.next_.source = source;
  walk.next_.routing_key = routing_key.value_or("");
  walk.source_ = std::move(source);
  walk.routing_key_ = std::move(routing_key);
  return walk;
}

bool BindingWalk::covers(const BindingKey& key) const {
  return (!source_ || key.source == *source_) &&
         (!routing_key_ || key.routing_key == *routing_key_) &&
         (!destination_ ||
          (key.destination == destination_->name && key.to_queue == destination_->is_queue));
}

/// Uses the index in which the bindings of this walk are neighbours.
std::optional<BindingKey> BindingWalk::first_from_next(const Vhost& vhost) const {
  if (source_) {
    const auto at = vhost.bindings.lower_bound(next_);
    return at == vhost.bindings.end() ? std::nullopt : std::optional(at->first);
  }
  const auto at = vhost.by_destination.lower_bound(
      {next_.destination, next_.to_queue, next_.source, next_.routing_key, next_.arguments});
  if (at == vhost.by_destination.end()) return std::nullopt;
  return BindingKey{at->source, at->destination, at->to_queue, at->routing_key, at->arguments};
}

bool BindingWalk::some(const Catalogue& catalogue, std::size_t most, const Show& show) {
  const Vhost* vhost = catalogue.find_vhost(vhost_);
  if (vhost == nullptr) return false;
  for (; most > 0; --most) {
    std::optional<BindingKey> key = first_from_next(*vhost);
    if (!key || !covers(*key)) return false;
    if (const BindingDef& def = vhost->bindings.at(*key); !is_deleted(catalogue, def)) show(def);
    next_ = std::move(*key);
    next_.arguments.push_back('\0');  // the smallest key above it
  }
  return true;
}

}  // namespace warren::metadata
