#include "node/protocols/mqtt/state/retained.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/entries.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker::mqtt_state {

void retain(Broker& broker, const std::string& vhost, const StoredMessage& message,
            std::function<void(Result<void>)> done) {
  Change change{vhost};
  add_retained(broker, change, message.topic, message.view());
  if (auto room = check_budget(broker, change); !room) return done(std::move(room));
  if (auto room = apply_vhost_limits(broker.catalogue(), change); !room)
    return done(std::move(room));
  sessions_of(broker).retained_writes().add(std::move(change), message.view().timestamp_ms(),
                                            std::move(done));
}

RetainedWalk::RetainedWalk(std::string vhost, std::string filter)
    : vhost_(std::move(vhost)), filter_(std::move(filter)) {
  // The filter a/# also matches the topic a.
  const std::size_t wildcard = filter_.find_first_of("+#");
  const bool parent = wildcard != std::string::npos && wildcard > 0 && filter_[wildcard] == '#';
  from_ = prefix_ = kRetained + filter_.substr(0, parent ? wildcard - 1 : wildcard);
}

bool RetainedWalk::some(const metadata::Catalogue& catalogue, Millis wall_ms, std::size_t most,
                        const Visit& visit) {
  const metadata::ClientState* state = state_of(catalogue, vhost_);
  if (state == nullptr) return false;
  // Without a wildcard, only the first key can match.
  const bool exact = !filter_.empty() && filter_.find_first_of("+#") == std::string::npos;
  const auto is_candidate = [&](const auto& at) {
    return at != state->end() && (exact ? at->first == prefix_ : at->first.starts_with(prefix_));
  };
  auto at = state->lower_bound(from_);
  for (bool goes_on = true; goes_on && most > 0 && is_candidate(at); ++at, --most) {
    const Entry& entry = at->second;
    const std::string_view topic = std::string_view(entry.key).substr(1);
    const bool expired = entry.due_ms != 0 && std::cmp_less_equal(entry.due_ms, wall_ms);
    if (!expired && (filter_.empty() || mqtt::matches(filter_, topic)) &&
        MessageView::valid(entry.value))
      goes_on = visit(topic, MessageView(entry.value.data()));
  }
  if (!is_candidate(at)) {
    from_.assign(1, static_cast<char>(kRetained + 1));
    return false;
  }
  from_ = at->first;
  return true;
}

}  // namespace warren::broker::mqtt_state
