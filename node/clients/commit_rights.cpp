#include "node/clients/commit_rights.h"

#include <cstddef>
#include <string_view>
#include <vector>

#include "node/broker/reply_registry.h"

namespace warren::broker {

void CommitRights::begin_transaction() {
  begun_at_ = caller_.broker().route_version(caller_.vhost());
  restart();
}

Result<bool> CommitRights::check(const KeptPublishes& messages, Attempt& attempt) {
  constexpr std::size_t kKeysPerTurn = 256;
  if (begun_at_ == caller_.broker().route_version(caller_.vhost())) return true;
  auto& next = next_ ? *next_ : next_.emplace(messages.begin());
  for (std::size_t keys = 0; next != messages.end(); ++next) {
    if (keys >= kKeysPerTurn) return false;
    if (auto allowed = check_message(*next); !allowed) return allowed.error();
    attempt.answers = 0;
    keys += 1 + next->extra_keys.size();
  }
  return true;
}

Result<void> CommitRights::check_message(const KeptPublish& kept) const {
  const MessageView message(kept.block->data());
  const std::string_view exchange = message.exchange();
  std::vector<std::string_view> keys(kept.extra_keys.begin(), kept.extra_keys.end());
  // A direct reply needs no permission.
  if (!exchange.empty() || !message.routing_key().starts_with(kReplyToPrefix))
    keys.push_back(message.routing_key());
  if (keys.empty()) return {};
  Broker& broker = caller_.broker();
  const std::string& vhost = caller_.vhost_name();
  if (exchange.empty() || broker.catalogue().find_exchange(vhost, exchange) != nullptr)
    return may_publish(broker, caller_.asker(), vhost, exchange, keys);
  // The message keeps its route although the exchange has been deleted.
  return broker.access().require(caller_.who(), vhost, access::Permission::write,
                                 access::ResourceKind::exchange, exchange);
}

}  // namespace warren::broker
