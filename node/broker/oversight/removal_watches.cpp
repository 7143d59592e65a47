#include "node/broker/oversight/removal_watches.h"

#include <variant>

#include "cluster/metadata/equivalence.h"

namespace warren::broker {

RemovalWatches::Key RemovalWatches::key_of(const metadata::BindingDef& def) {
  return {def.vhost, metadata::binding_key(metadata::normalised(def))};
}

std::shared_ptr<const RemovalWatches::Fate> RemovalWatches::watch(const Key& key) {
  const auto entry = table_->emplace(key, Fate::unchanged);
  return {&entry->second, [table = table_, entry](const Fate*) { table->erase(entry); }};
}

void RemovalWatches::on_effect(const metadata::Effect& effect) {
  if (table_->empty()) return;
  if (const auto* exchange = std::get_if<metadata::ExchangeDeleted>(&effect))
    note_removal(key_of(exchange->vhost, exchange->name));
  if (const auto* binding = std::get_if<metadata::BindingDeleted>(&effect))
    note_removal(key_of(binding->def));
}

void RemovalWatches::note_removal(const Key& key) {
  for (auto [at, end] = table_->equal_range(key); at != end; ++at) at->second = Fate::removed;
}

void RemovalWatches::on_snapshot() {
  for (auto& [key, fate] : *table_)
    if (fate == Fate::unchanged) fate = Fate::unknown;
}

}  // namespace warren::broker
