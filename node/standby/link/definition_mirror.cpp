#include "node/standby/link/definition_mirror.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "cluster/metadata/inert.h"
#include "cluster/metadata/vhost_id.h"
#include "node/broker/definitions/admission.h"
#include "node/standby/link/definition_feed.h"
#include "node/standby/link/roles.h"

namespace warren::standby {
namespace {

using metadata::Command;

constexpr std::uint64_t kPassesMax = 8;
constexpr std::size_t kCommandsPerBatch = 32;
/// Retained messages can be large, and an entry of the metadata's log has a limit.
constexpr std::size_t kDefinitionBytesAtOnce = 128 << 10;

/// These exchanges cannot be deleted, so a standby only adds those that it lacks.
bool is_system_exchange(const Command& command) {
  const auto* declare = std::get_if<metadata::DeclareExchange>(&command);
  return declare != nullptr && (declare->def.name.empty() || declare->def.name.starts_with("amq."));
}

/// Ignores the differences that AlterQueue cannot remove: the mark of an inert queue, and a later
/// use of former arguments.
bool needs_alteration(const metadata::QueueDef& copy, const metadata::QueueDef& original) {
  // Tables are compared as bytes, because one with a NaN is not equal to itself.
  const auto encoded = [](FieldTable arguments) {
    arguments.erase(metadata::kInertArgument);
    return arguments.encode();
  };
  const auto is_current = [&encoded](const auto& own, const auto& other) {
    return own.type == other.type && encoded(own.arguments) == encoded(other.arguments) &&
           own.replaced_ms == other.replaced_ms && own.last_used_ms >= other.last_used_ms;
  };
  return copy.type != original.type || encoded(copy.arguments) != encoded(original.arguments) ||
         !std::ranges::equal(*copy.former, *original.former, is_current);
}

struct DeletingCommand {
  Command operator()(const metadata::PutVhost& c) const {
    return metadata::DeleteVhost{c.def.name};
  }
  Command operator()(const metadata::PutUser& c) const { return metadata::DeleteUser{c.def.name}; }
  Command operator()(const metadata::PutPermission& c) const {
    return metadata::DeletePermission{c.def.user, c.def.vhost};
  }
  Command operator()(const metadata::PutTopicPermission& c) const {
    return metadata::DeleteTopicPermission{c.def.user, c.def.vhost, c.def.exchange};
  }
  Command operator()(const metadata::PutPolicy& c) const {
    return metadata::DeletePolicy{c.def.vhost, c.def.name, c.def.is_operator};
  }
  Command operator()(const metadata::DeclareExchange& c) const {
    return metadata::DeleteExchange{c.def.vhost, c.def.name};
  }
  Command operator()(const metadata::DeclareQueue& c) const {
    return metadata::DeleteQueues{{c.def.uid}};
  }
  Command operator()(const metadata::Bind& c) const { return metadata::Unbind{c.def}; }
  Command operator()(const metadata::PutParameter& c) const {
    return metadata::DeleteParameter{c.def.vhost, c.def.component, c.def.name};
  }
  Command operator()(const metadata::ChangeClientState& c) const {
    return metadata::ChangeClientState{.vhost = c.vhost, .erase = {c.put.front().key}};
  }
  /// DefinitionWalk gives no other command.
  template <class Other>
  Command operator()(const Other&) const {
    return metadata::DeleteQueues{};
  }
};

}  // namespace

Result<void> DefinitionMirror::take(std::string_view page) {
  Error malformed = make_error(Errc::corruption, "the primary's definitions are malformed");
  for (ByteReader in(page); !in.at_end();) {
    const auto change = static_cast<DefinitionChange>(in.u8());
    std::string key(in.str32());
    if (!in.ok() || (change != DefinitionChange::put && change != DefinitionChange::erase))
      return malformed;
    Wanted now;
    if (change == DefinitionChange::put) {
      const auto command = metadata::decode_command(key);
      if (!command) return command.error();
      now.command = std::exchange(key, definition_key(*command));
      if (key.empty()) return malformed;
      if (const auto* put = std::get_if<metadata::PutParameter>(&*command)) {
        // A node of an earlier version takes the primary's records for definitions.
        if (broker::is_local_parameter(put->def.vhost, put->def.name)) continue;
        now.command = metadata::encode_command(metadata::PutParameter{
            places_.admit(key, put->def, env_.catalogue(), env_.steady_ms())});
      }
      if (const auto* declare = std::get_if<metadata::DeclareQueue>(&*command))
        now.queue = declare->def.uid;
      if (const auto* entry = client_entry_of(*command)) now.revision = entry->revision;
    }
    in_step_ = false;
    if (change == DefinitionChange::erase) places_.forget(key);
    if (const auto before = wanted_.extract(key))
      if (before.mapped().queue != now.queue) hooks_.queue_gone(before.mapped().queue);
    if (change == DefinitionChange::put) wanted_.emplace(std::move(key), std::move(now));
  }
  return {};
}

void DefinitionMirror::copy_anew(metadata::QueueUid copy) {
  outdated_.insert(copy);
  in_step_ = false;
}

void DefinitionMirror::release_places(Millis complete_until) {
  places_.release(
      complete_until, [this](const std::string& key, const metadata::ParameterDef& place) {
        wanted_.at(key).command = metadata::encode_command(metadata::PutParameter{place});
        in_step_ = false;
      });
}

void DefinitionMirror::apply(Done done) {
  done_ = std::move(done);
  outcome_ = {};
  last_pass_ = pass_ + kPassesMax;
  begin_pass();
}

void DefinitionMirror::begin_pass() {
  ++pass_;
  in_step_ = true;
  walk_.emplace(env_.catalogue(), true, [this](const std::string& key, std::uint64_t revision) {
    const auto found = wanted_.find(key);
    if (found == wanted_.end() || found->second.revision != revision) return false;
    found->second.pass = pass_;
    return true;
  });
  create_from_.clear();
  unlimited_.clear();
  std::erase_if(outdated_,
                [this](auto uid) { return env_.catalogue().find_queue(uid) == nullptr; });
  env_.in_slices([this, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return false;
    if (walk_) {
      if (!walk_->next([this](const Command& local) { compare(local); })) walk_.reset();
      return true;
    }
    if (plan_some_creations()) return true;
    // After a failure, one more pass has reported the queues that were made.
    const bool ends = plan_.empty() || pass_ >= last_pass_;
    in_step_ = in_step_ && plan_.empty();
    if (!ends) return commit(), false;
    if (plan_.empty())
      outcome_ = {};
    else if (outcome_)
      outcome_ = make_error(Errc::conflict, "the definitions differ again after each change");
    plan_.clear();
    std::exchange(done_, nullptr)(outcome_);
    return false;
  });
}

void DefinitionMirror::compare(const Command& local) {
  const auto found = wanted_.find(definition_key(local));
  if (found == wanted_.end()) return plan_removal(local);
  Wanted& wanted = found->second;
  const auto* queue = std::get_if<metadata::DeclareQueue>(&local);
  const bool same = queue != nullptr ? compare_queue(queue->def, wanted)
                                     : is_system_exchange(local) ||
                                           metadata::encode_command(local) == wanted.command;
  if (same)
    wanted.pass = pass_;
  else if (queue != nullptr || std::holds_alternative<metadata::DeclareExchange>(local) ||
           std::holds_alternative<metadata::Bind>(local))
    plan_removal(local);  // the other objects are replaced in place
}

bool DefinitionMirror::compare_queue(const metadata::QueueDef& local, const Wanted& wanted) {
  const metadata::QueueDef& copy = *env_.catalogue().find_queue(local.uid);
  if (copy.source != source_of(site_, wanted.queue) || outdated_.contains(copy.uid)) return false;
  const auto command = metadata::decode_command(wanted.command);
  const metadata::QueueDef& original = std::get<metadata::DeclareQueue>(*command).def;
  if (needs_alteration(copy, original))
    plan_.emplace_back(metadata::AlterQueue{copy.uid, copy.revision, original.type,
                                            original.arguments, *original.former});
  if (copy.paused != original.paused)
    plan_.emplace_back(metadata::PauseQueue{copy.uid, original.paused});
  if (metadata::is_inert(copy.arguments) && !metadata::is_inert(original.arguments))
    plan_.emplace_back(metadata::Activate{copy.vhost, copy.name, false});
  if (copy.kept_ms != original.kept_ms)
    plan_.emplace_back(metadata::KeepStream{copy.uid, original.kept_ms});
  hooks_.queue_found(wanted.queue, copy);
  return true;
}

void DefinitionMirror::plan_removal(const Command& local) {
  if (is_system_exchange(local)) return;
  plan_.push_front(std::visit(DeletingCommand(), local));
  if (const auto* put = std::get_if<metadata::PutVhost>(&local);
      put != nullptr && put->def.protected_from_deletion) {
    metadata::PutVhost unprotected = *put;
    unprotected.def.protected_from_deletion = false;
    plan_.emplace_front(std::move(unprotected));
  }
}

bool DefinitionMirror::plan_some_creations() {
  constexpr int kPerStep = 64;
  auto at = wanted_.lower_bound(create_from_);
  std::size_t bytes = 0;
  for (int n = 0; n < kPerStep && bytes < kDefinitionBytesAtOnce && at != wanted_.end();
       ++n, ++at) {
    if (at->second.pass == pass_) continue;
    bytes += at->second.command.size();
    plan_creation(at->second);
  }
  if (at == wanted_.end()) return false;
  create_from_ = at->first;
  return true;
}

void DefinitionMirror::plan_creation(const Wanted& wanted) {
  Command command = *metadata::decode_command(wanted.command);
  if (auto* declare = std::get_if<metadata::DeclareQueue>(&command)) {
    declare->def = portable_queue(declare->def);
    declare->def.source = source_of(site_, std::exchange(declare->def.uid, 0));
    // The primary may have more queues than a limit that was set later. The limit is lifted here,
    // and the next pass puts it back.
    metadata::PutVhost vhost;
    vhost.def.name = declare->def.vhost;
    const auto found = wanted_.find(definition_key(vhost));
    if (found != wanted_.end() && unlimited_.insert(vhost.def.name).second) {
      vhost = std::get<metadata::PutVhost>(*metadata::decode_command(found->second.command));
      if (vhost.def.limits.erase("max-queues") != 0) plan_.emplace_back(std::move(vhost));
    }
  }
  plan_.push_back(std::move(command));
}

void DefinitionMirror::commit() {
  if (plan_.empty()) return begin_pass();
  std::vector<Command> batch{site_command(site_)};
  std::size_t bytes = 0;
  while (!plan_.empty() && batch.size() <= kCommandsPerBatch && bytes < kDefinitionBytesAtOnce) {
    if (const auto* entry = client_entry_of(plan_.front())) bytes += entry->value.size();
    metadata::propose_vhost_id(plan_.front(), env_.catalogue(), env_.wall_ms());
    batch.push_back(std::move(plan_.front()));
    plan_.pop_front();
    // Queues are placed when they are proposed, by the policies that are committed then.
    if (std::holds_alternative<metadata::PutPolicy>(batch.back())) break;
  }
  env_.propose(batch, [this, alive = std::weak_ptr(alive_),
                       batch](const std::vector<Result<void>>& results) mutable {
    if (!alive.expired()) committed(std::move(batch), results);
  });
}

void DefinitionMirror::committed(std::vector<Command> batch,
                                 const std::vector<Result<void>>& results) {
  const auto failed = std::ranges::find_if(results, [](const auto& one) { return !one; });
  if (failed == results.begin()) {  // the role has changed, or the cluster has no majority
    plan_.clear();
    return std::exchange(done_, nullptr)(*failed);
  }
  if (failed != results.end()) {
    // An object may be gone with another one, or refer to one that the next comparison brings.
    if (failed->error().code != Errc::not_found && outcome_) {
      outcome_ = *failed;
      last_pass_ = pass_ + 1;
    }
    const auto rest = batch.begin() + (failed - results.begin()) + 1;
    plan_.insert(plan_.begin(), std::make_move_iterator(rest),
                 std::make_move_iterator(batch.end()));
  }
  commit();
}

}  // namespace warren::standby
