#include "node/standby/link/definition_walk.h"

#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "cluster/metadata/walk.h"
#include "node/broker/definitions/admission.h"
#include "node/protocols/mqtt/state/saved_state.h"

namespace warren::standby {
namespace {

using metadata::Catalogue;
using metadata::Command;

constexpr std::size_t kDefinitionsPerStep = 16;

std::string joined_key(char rank, std::initializer_list<std::string_view> parts) {
  std::string key(1, rank);
  for (const std::string_view part : parts) ByteWriter(key).str32(part);
  return key;
}

std::string client_entry_key(std::string_view vhost, std::string_view key) {
  return joined_key('m', {vhost, key});
}

/// Policies come before queues, because a policy decides how many copies a new queue gets.
struct KeyOfCommand {
  std::string operator()(const metadata::PutVhost& c) const {
    return joined_key('a', {c.def.name});
  }
  std::string operator()(const metadata::PutUser& c) const { return joined_key('b', {c.def.name}); }
  std::string operator()(const metadata::PutPermission& c) const {
    return joined_key('c', {c.def.vhost, c.def.user});
  }
  std::string operator()(const metadata::PutTopicPermission& c) const {
    return joined_key('d', {c.def.vhost, c.def.user, c.def.exchange});
  }
  std::string operator()(const metadata::PutPolicy& c) const {
    return joined_key(c.def.is_operator ? 'e' : 'f', {c.def.vhost, c.def.name});
  }
  std::string operator()(const metadata::DeclareExchange& c) const {
    return joined_key('g', {c.def.vhost, c.def.name});
  }
  std::string operator()(const metadata::DeclareQueue& c) const {
    return joined_key(c.def.delays ? 'h' : 'i', {c.def.vhost, c.def.name});
  }
  std::string operator()(const metadata::Bind& c) const {
    const metadata::BindingKey key = metadata::binding_key(c.def);
    return joined_key(key.to_queue ? 'j' : 'k',
                      {c.def.vhost, key.source, key.destination, key.routing_key, key.arguments});
  }
  std::string operator()(const metadata::PutParameter& c) const {
    return joined_key('l', {c.def.vhost, c.def.component, c.def.name});
  }
  std::string operator()(const metadata::ChangeClientState& c) const {
    return c.put.size() == 1 ? client_entry_key(c.vhost, c.put.front().key) : std::string();
  }
  template <class Other>
  std::string operator()(const Other&) const {
    return {};
  }
};

bool outlives_its_node(const metadata::QueueDef& def) {
  return def.durable && !def.exclusive && !def.own;
}

/// Gives the command that creates an object, or nothing for an object that is not copied.
struct CreatingCommand {
  using Made = std::optional<Command>;
  const Catalogue& catalogue;
  bool transient_queues;

  Made operator()(const metadata::Vhost& vhost) const {
    metadata::PutVhost put{vhost.def};
    put.def.id = 0;  // Each cluster has its own ids, as it has its own events.
    return put;
  }
  Made operator()(const metadata::UserDef& def) const { return metadata::PutUser{def}; }
  Made operator()(const metadata::PermissionDef& def) const { return metadata::PutPermission{def}; }
  Made operator()(const metadata::TopicPermissionDef& def) const {
    return metadata::PutTopicPermission{def};
  }
  Made operator()(const metadata::PolicyDef& def) const { return metadata::PutPolicy{def}; }
  Made operator()(const metadata::ExchangeDef& def) const { return metadata::DeclareExchange{def}; }
  Made operator()(const metadata::QueueDef& def) const {
    if (!outlives_its_node(def) && (!transient_queues || def.own)) return std::nullopt;
    return metadata::DeclareQueue{portable_queue(def)};
  }
  Made operator()(const metadata::BindingDef& def) const {
    const auto* queue = def.to_queue ? catalogue.find_queue(def.vhost, def.destination) : nullptr;
    if (queue != nullptr && !outlives_its_node(*queue)) return std::nullopt;
    return metadata::Bind{def};
  }
  Made operator()(const metadata::ParameterDef& def) const {
    if (broker::is_local_parameter(def.vhost, def.name)) return std::nullopt;
    return metadata::PutParameter{def};
  }
  /// A former primary also visits the entries that are not copied, and so deletes them.
  Made operator()(const metadata::ClientStateEntry& entry) const {
    if (!transient_queues && !broker::mqtt_state::is_copied_to_standby(entry.key))
      return std::nullopt;
    return metadata::ChangeClientState{.vhost = entry.vhost, .put = {entry}};
  }
};

}  // namespace

std::string definition_key(const Command& command) { return std::visit(KeyOfCommand(), command); }

const metadata::ClientStateEntry* client_entry_of(const Command& command) {
  const auto* change = std::get_if<metadata::ChangeClientState>(&command);
  return change != nullptr && change->put.size() == 1 ? &change->put.front() : nullptr;
}

metadata::QueueDef portable_queue(const metadata::QueueDef& def) {
  metadata::QueueDef portable;
  portable.vhost = def.vhost;
  portable.name = def.name;
  portable.uid = def.uid;
  portable.type = def.type;
  portable.auto_delete = def.auto_delete;
  portable.arguments = def.arguments;
  portable.former = def.former;
  portable.user = def.user;
  portable.delays = def.delays;
  portable.paused = def.paused;
  portable.level = def.level;
  portable.ignores_grouping = def.ignores_grouping;
  portable.kept_ms = def.kept_ms;
  return portable;
}

template <class Def>
void DefinitionWalk::offer(const Def& def, const Visit& visit) const {
  if (auto command = CreatingCommand{catalogue_, transient_queues_}(def))
    visit(std::move(*command));
}

template <class Map>
void DefinitionWalk::add_map(const Map& map) {
  sections_.push_back(
      [this, &map, walk = metadata::Walk<std::string>()](const Visit& visit) mutable {
        return walk.some(map, kDefinitionsPerStep,
                         [&](const auto&, const auto& def) { this->offer(def, visit); });
      });
}

template <class Map>
void DefinitionWalk::add_of_vhosts(Map metadata::Vhost::*map) {
  using Cursor = metadata::VhostWalk<typename Map::key_type>;
  sections_.push_back([this, map, walk = Cursor(catalogue_)](const Visit& visit) mutable {
    return walk.some(catalogue_, map, kDefinitionsPerStep,
                     [&](const auto&, const auto& def) { this->offer(def, visit); });
  });
}

template <class Def>
void DefinitionWalk::add_list(std::vector<Def> (Catalogue::*list)() const) {
  sections_.push_back(
      [this, list, defs = std::vector<Def>(), at = std::size_t{0}](const Visit& visit) mutable {
        if (at == 0) defs = (catalogue_.*list)();
        for (std::size_t n = 0; n < kDefinitionsPerStep && at < defs.size(); ++n)
          this->offer(defs[at++], visit);
        return at < defs.size();
      });
}

/// A retained message can be large, so a step also ends by the bytes that it has visited.
void DefinitionWalk::add_client_state() {
  sections_.push_back([this, walk = metadata::VhostWalk<>(catalogue_)](const Visit& visit) mutable {
    constexpr std::size_t kEntriesPerStep = 64, kBytesPerStep = 64 << 10;
    std::size_t bytes = 0;
    const auto look = [&](const std::string&, const metadata::ClientStateEntry& entry) {
      if (known_ && known_(client_entry_key(entry.vhost, entry.key), entry.revision)) return;
      bytes += entry.value.size();
      offer(entry, visit);
    };
    for (std::size_t n = 0; n < kEntriesPerStep && bytes < kBytesPerStep; ++n)
      if (!walk.some(catalogue_, &metadata::Vhost::client_state, 1, look)) return false;
    return true;
  });
}

DefinitionWalk::DefinitionWalk(const Catalogue& catalogue, bool transient_queues, Known known)
    : catalogue_(catalogue), transient_queues_(transient_queues), known_(std::move(known)) {
  add_map(catalogue.vhosts());
  add_map(catalogue.users());
  add_list(&Catalogue::permissions);
  add_list(&Catalogue::topic_permissions);
  add_of_vhosts(&metadata::Vhost::operator_policies);
  add_of_vhosts(&metadata::Vhost::policies);
  add_of_vhosts(&metadata::Vhost::exchanges);
  add_of_vhosts(&metadata::Vhost::delays);
  add_of_vhosts(&metadata::Vhost::queues);
  add_of_vhosts(&metadata::Vhost::bindings);
  add_list(&Catalogue::parameters);
  add_client_state();
}

bool DefinitionWalk::next(const Visit& visit) {
  if (!sections_[at_](visit)) ++at_;
  return at_ < sections_.size();
}

}  // namespace warren::standby
