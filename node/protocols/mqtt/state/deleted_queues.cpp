#include "node/protocols/mqtt/state/deleted_queues.h"

#include <algorithm>

#include "node/broker/broker.h"
#include "node/broker/routing/mqtt_bindings.h"

namespace warren::broker::mqtt_state {

std::ptrdiff_t count_lasting_queues(const Broker& broker, const std::string& vhost,
                                    std::span<const std::string> names) {
  return std::ranges::count_if(names, [&](const std::string& name) {
    const metadata::QueueDef* def = broker.catalogue().find_queue(vhost, name);
    return def != nullptr && def->durable && !def->exclusive;
  });
}

bool lacks_recorded_queue(const Broker& broker, const std::string& vhost,
                          const SessionRecord& session) {
  return session.had_queues.value_or(false) &&
         count_lasting_queues(broker, vhost, session.queues) < (session.had_both_queues ? 2 : 1);
}

const Entry* session_of_queue(const Broker& broker, const metadata::QueueDef& queue) {
  const metadata::ClientState* state = state_of(broker.catalogue(), queue.vhost);
  if (state == nullptr || !routing::is_mqtt_session_queue(queue)) return nullptr;
  std::string_view client_id = queue.name;
  client_id.remove_prefix(routing::kMqttQueuePrefix.size());
  client_id.remove_suffix(std::string_view("qos1").size());
  if (const Entry* entry = state->find(session_key(client_id))) return entry;
  // The name of a queue holds only the beginning of a very long client id.
  constexpr std::size_t kKeptBytes = 176, kCandidatesMax = 64;
  if (client_id.size() <= kKeptBytes) return nullptr;
  const std::string prefix = session_key(client_id.substr(0, kKeptBytes));
  auto at = state->lower_bound(prefix);
  for (std::size_t n = 0; n < kCandidatesMax && at != state->end() && at->first.starts_with(prefix);
       ++n, ++at)
    if (const auto session = decode_session(at->second.value);
        session && std::ranges::count(session->queues, queue.name) != 0)
      return &at->second;
  return nullptr;
}

void DeletedQueues::note(const Entry& entry, const std::string& queue) {
  const bool is_connected_here = entry.holder == own_holder(broker_);
  if (entry.holder != 0 && !is_connected_here) return;
  const auto session = decode_session(entry.value);
  if (!session || std::ranges::count(session->queues, queue) == 0) return;
  // A node that catches up from a snapshot also sees the deletion of an earlier session's queue, so
  // the record is trusted where it can know.
  notes_[{entry.vhost, entry.key}] = {
      entry.revision, is_connected_here || !session->had_queues.has_value(), is_connected_here};
}

bool DeletedQueues::is_loss_noted(const Entry& entry) const {
  const auto noted = notes_.empty() ? notes_.end() : notes_.find({entry.vhost, entry.key});
  return noted != notes_.end() && noted->second.revision == entry.revision &&
         noted->second.had_queues;
}

bool DeletedQueues::has_lost_any(const Entry& entry, const SessionRecord& session) const {
  return session.has_lost_queue || is_loss_noted(entry) ||
         lacks_recorded_queue(broker_, entry.vhost, session);
}

bool DeletedQueues::has_lost_all(const Entry& entry, const SessionRecord& session) const {
  return has_lost_any(entry, session) &&
         count_lasting_queues(broker_, entry.vhost, session.queues) == 0;
}

bool DeletedQueues::visit_some(bool leads, std::size_t most,
                               const std::function<void(const Entry&)>& end) {
  for (; most > 0; --most) {
    const auto at = visited_to_ ? notes_.upper_bound(*visited_to_) : notes_.begin();
    if (at == notes_.end()) return visited_to_.reset(), false;
    visited_to_ = at->first;
    const Note& note = at->second;
    const Entry* entry = find_entry(broker_, at->first.first, at->first.second);
    if (entry != nullptr && entry->holder != 0 && entry->revision == note.revision) continue;
    const auto session =
        entry == nullptr || entry->holder != 0 ? std::nullopt : decode_session(entry->value);
    if (!session || !has_lost_all(*entry, *session))
      notes_.erase(at);
    else if (leads || note.was_connected_here)
      end(*entry);
  }
  return true;
}

}  // namespace warren::broker::mqtt_state
