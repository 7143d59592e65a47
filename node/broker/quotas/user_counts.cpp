#include "node/broker/quotas/user_counts.h"

namespace warren::broker {

void UserCounts::add_connection(std::uint64_t client, const std::string& user) {
  remove_connection(client);
  const auto counts = users_.try_emplace(user).first;
  ++counts->second.connections;
  connections_.emplace(client, Connection{counts});
}

void UserCounts::remove_connection(std::uint64_t client) {
  const auto removed = connections_.extract(client);
  if (removed.empty()) return;
  const auto& [user, channels] = removed.mapped();
  user->second.channels -= channels;
  if (--user->second.connections == 0) users_.erase(user);
}

void UserCounts::add_channel(std::uint64_t client) {
  const auto found = connections_.find(client);
  if (found == connections_.end()) return;
  ++found->second.channels;
  ++found->second.user->second.channels;
}

void UserCounts::remove_channel(std::uint64_t client) {
  const auto found = connections_.find(client);
  if (found == connections_.end()) return;
  --found->second.channels;
  --found->second.user->second.channels;
}

UserCounts::Open UserCounts::of(std::string_view user) const {
  const auto found = users_.find(user);
  return found == users_.end() ? Open{} : found->second;
}

}  // namespace warren::broker
