#include "node/federation/binding_sync.h"

#include <algorithm>

#include "node/federation/hop_stamp.h"

namespace warren::federation {

BindingSync::Key BindingSync::key_of(const Binding& binding) {
  // A broker takes arguments in any order as the same binding.
  FieldTable arguments = binding.arguments;
  std::ranges::sort(arguments.entries(), {}, &FieldTable::Entry::first);
  return {binding.key, arguments.encode()};
}

void BindingSync::set_uses(Entries::iterator entry, std::size_t uses) {
  entry->second.uses = uses;
  const bool is_bound = entry->second.bound_in == round_;
  to_add_.erase(entry->first);
  to_remove_.erase(entry->first);
  if (uses > 0 && !is_bound) to_add_.insert(entry->first);
  if (uses == 0 && is_bound) to_remove_.insert(entry->first);
  if (uses == 0 && !is_bound) entries_.erase(entry);
}

void BindingSync::add(const Binding& binding) {
  const auto entry = entries_.try_emplace(key_of(binding)).first;
  set_uses(entry, entry->second.uses + 1);
}

void BindingSync::remove(const Binding& binding) {
  const auto entry = entries_.find(key_of(binding));
  if (entry != entries_.end() && entry->second.uses > 0) set_uses(entry, entry->second.uses - 1);
}

void BindingSync::restart() {
  ++round_;
  walking_ = true;
  walked_to_.reset();
}

BindingSync::Entries::iterator BindingSync::next() {
  if (!to_add_.empty()) return entries_.find(*to_add_.begin());
  if (walking_) {
    const auto entry = walked_to_ ? entries_.upper_bound(*walked_to_) : entries_.begin();
    walking_ = entry != entries_.end();
    if (walking_) {
      walked_to_ = entry->first;
      return entry;
    }
  }
  return to_remove_.empty() ? entries_.end() : entries_.find(*to_remove_.begin());
}

std::vector<BindingSync::Change> BindingSync::take(std::size_t most) {
  std::vector<Change> changes;
  for (; most > 0; --most) {
    const auto found = next();
    if (found == entries_.end()) break;
    auto& [key, entry] = *found;
    const bool wanted = entry.uses > 0;
    if (wanted != (entry.bound_in == round_))
      if (auto arguments = FieldTable::decode(key.second))
        changes.push_back({wanted, {key.first, std::move(*arguments)}});
    entry.bound_in = wanted ? round_ : 0;
    set_uses(found, entry.uses);
  }
  return changes;
}

std::optional<FieldTable> upstream_arguments(FieldTable arguments, const BindingHop& hop) {
  FieldArray path;
  if (const FieldValue* given = arguments.find("x-bound-from"); given && given->as_array())
    path = *given->as_array();
  std::int64_t hops = hop.max_hops;
  if (!path.empty()) {
    // The strictest link on the way so far decides how much further the binding travels.
    const FieldTable* last = path.front().as_table();
    const FieldValue* left = last == nullptr ? nullptr : last->find("hops");
    const std::int64_t before = left == nullptr ? 0 : left->as_int().value_or(0);
    hops = std::min(hops, std::max<std::int64_t>(before, 1) - 1);
  }
  if (hops <= 0 || has_visited(path, hop.upstream_cluster, hop.upstream_vhost)) return std::nullopt;
  FieldTable entry;
  entry.set("cluster-name", FieldValue(std::string(hop.downstream_cluster)));
  entry.set("vhost", FieldValue(std::string(hop.downstream_vhost)));
  entry.set("exchange", FieldValue(std::string(hop.exchange)));
  entry.set("hops", FieldValue(static_cast<std::int16_t>(hops)));
  path.insert(path.begin(), FieldValue(std::move(entry)));
  arguments.set("x-bound-from", FieldValue(std::move(path)));
  return arguments;
}

}  // namespace warren::federation
