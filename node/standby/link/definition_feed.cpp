#include "node/standby/link/definition_feed.h"

#include <utility>
#include <vector>

#include "base/bytes.h"

namespace warren::standby {

void DefinitionFeed::next_page(Reply reply) {
  if (busy_) return reply(make_error(Errc::conflict, "definitions are already being read"));
  if (round_ == 0) {
    // This node may be behind the one that the standby asked before, and the standby deletes every
    // queue that is not listed. An empty command is answered when this node has caught up.
    busy_ = true;
    auto caught_up = [this, alive = std::weak_ptr(alive_),
                      reply = std::move(reply)](const std::vector<Result<void>>& results) {
      if (alive.expired()) return;
      busy_ = false;
      if (!results.front()) return reply(results.front().error());
      ++round_;
      next_page(reply);
    };
    return env_.propose({metadata::DeleteQueues{}}, std::move(caught_up));
  }
  if (!walk_ && !sweep_from_) {
    if (version_ == env_.catalogue_version()) return reply(Body{});
    version_ = env_.catalogue_version();
    ++round_;
    walk_.emplace(env_.catalogue(), false, [this](const std::string& key, std::uint64_t revision) {
      const auto found = sent_.find(key);
      if (found == sent_.end() || found->second.hash != revision) return false;
      found->second.round = round_;
      return true;
    });
  }
  busy_ = true;
  env_.in_slices(
      [this, alive = std::weak_ptr(alive_), began = env_.steady_ms(), reply = std::move(reply)] {
        if (alive.expired()) return false;
        const bool more = step();
        if (more && page_.size() < kPageBytes) return true;
        busy_ = false;
        json::object fields{{"more", more}, {"took_ms", env_.steady_ms() - began}};
        reply(Body{std::move(fields), std::exchange(page_, {})});
        return false;
      });
}

bool DefinitionFeed::step() {
  if (!walk_) return sweep();
  if (!walk_->next([this](const metadata::Command& command) { compare(command); })) {
    walk_.reset();
    sweep_from_.emplace();
  }
  return true;
}

void DefinitionFeed::compare(const metadata::Command& command) {
  const std::string bytes = metadata::encode_command(command);
  const metadata::ClientStateEntry* entry = client_entry_of(command);
  const std::uint64_t hash = entry != nullptr ? entry->revision : std::hash<std::string>()(bytes);
  const auto [at, is_new] = sent_.try_emplace(definition_key(command));
  if (is_new || at->second.hash != hash) {
    ByteWriter out(page_);
    out.u8(static_cast<std::uint8_t>(DefinitionChange::put));
    out.str32(bytes);
  }
  at->second = {hash, round_};
}

bool DefinitionFeed::sweep() {
  constexpr int kKeysPerStep = 256;
  auto at = sent_.lower_bound(sweep_from_.value_or(""));
  for (int n = 0; n < kKeysPerStep && at != sent_.end(); ++n) {
    if (at->second.round == round_) {
      ++at;
      continue;
    }
    ByteWriter out(page_);
    out.u8(static_cast<std::uint8_t>(DefinitionChange::erase));
    out.str32(at->first);
    at = sent_.erase(at);
  }
  sweep_from_ = at == sent_.end() ? std::nullopt : std::optional(at->first);
  return sweep_from_.has_value();
}

}  // namespace warren::standby
