#include "node/protocols/mqtt/state/retained_writes.h"

#include <algorithm>
#include <iterator>

#include "node/broker/broker.h"

namespace warren::broker::mqtt_state {

void RetainedWrites::add(Change change, std::uint64_t wall_ms, Done done) {
  const Id id(change.vhost, change.put.empty() ? change.erase.front() : change.put.front().key);
  const Entry* const entry = find_entry(broker_, id.first, id.second);
  Write write{std::move(change), wall_ms, broker_.steady_ms(),
              entry == nullptr ? 0 : entry->revision, entry != nullptr && entry->due_ms != 0};
  const auto [at, is_idle] = lines_.try_emplace(id);
  Line& line = at->second;
  if (line.next) write.waiting = std::move(line.next->waiting);
  write.waiting.push_back(std::move(done));
  if (!is_idle) return void(line.next = std::move(write));
  line.proposed = std::move(write);
  propose(id);
}

/// The topic must have changed since the message arrived. The clocks are asked in addition, because
/// this node may have been behind at that time. A cleared topic has no time.
bool RetainedWrites::is_superseded(const Write& write, const Entry* entry) const {
  if (entry == nullptr)
    return write.replaces != 0 && !write.replaces_expiring &&
           broker_.steady_ms() - write.steady_ms >= OrderGuard::kLateMs;
  return entry->revision != write.replaces && MessageView::valid(entry->value) &&
         MessageView(entry->value.data()).timestamp_ms() >= write.wall_ms;
}

void RetainedWrites::propose(const Id& id) {
  Write& write = lines_.at(id).proposed;
  const Entry* const entry = find_entry(broker_, id.first, id.second);
  if (is_superseded(write, entry)) return on_result(id, {});
  write.change.expect = {{id.second, entry == nullptr ? 0 : entry->revision}};
  broker_.apply_all({write.change},
                    [this, alive = std::weak_ptr(alive_), id](const Result<void>& result) {
                      if (!alive.expired()) on_result(id, result);
                    });
}

void RetainedWrites::on_result(const Id& id, const Result<void>& result) {
  if (!result && result.error().code == Errc::conflict) return propose(id);
  Line& line = lines_.at(id);
  Write ended = std::move(line.proposed);
  // A change with an unknown outcome could be taken for a newer one, so its successor fails too.
  if (line.next && !result && result.error().code != Errc::exhausted) {
    std::ranges::move(line.next->waiting, std::back_inserter(ended.waiting));
    line.next.reset();
  }
  const bool has_next = line.next.has_value();
  if (has_next) {
    line.proposed = *std::exchange(line.next, std::nullopt);
    const Entry* const entry = find_entry(broker_, id.first, id.second);
    const std::uint64_t own = ended.change.put.empty() ? 0 : ended.change.put.front().revision;
    if (result && own == (entry == nullptr ? 0 : entry->revision)) line.proposed.replaces = own;
  } else {
    lines_.erase(id);
  }
  for (const Done& done : ended.waiting) done(result);
  if (has_next) propose(id);
}

}  // namespace warren::broker::mqtt_state
