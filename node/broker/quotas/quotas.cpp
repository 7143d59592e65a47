#include "node/broker/quotas/quotas.h"

#include <utility>

#include "node/access/limit_names.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

RatedPublisher rated_client(const Client& client) {
  return {client.id(), client.user(), client.vhost_name()};
}

}  // namespace

Quotas::Quotas(Broker& broker)
    : broker_(broker),
      usage_([&broker](UsageExchange::Member member) { return broker.env().suspects(member); }) {}

/// Released publishers go on later, because they must not run while a command is carried out.
void Quotas::limits_changed(LimitScope scope, const std::string& name) {
  const std::map<std::string, std::int64_t> none;
  const auto* limits = &none;
  if (scope == LimitScope::user) {
    if (const auto* user = broker_.catalogue().find_user(name)) limits = &user->limits;
  } else if (const auto* vhost = broker_.catalogue().find_vhost(name)) {
    limits = &vhost->def.limits;
  }
  const auto released =
      rates_.set(scope, name, access::limit_of(*limits, access::kMaxPublishRate),
                 access::limit_of(*limits, access::kMaxPublishByteRate), broker_.steady_ms());
  released_.insert(released_.end(), released.begin(), released.end());
  broker_.flow().set_limits_rates(rates_.any());
}

/// The owner of the broker reads the timer at the end of a turn.
bool Quotas::ask_rates(const RatedPublisher& publisher) {
  const Millis before = rates_.due();
  const bool admitted = rates_.admits(publisher, broker_.steady_ms());
  if (rates_.due() != before) broker_.env().want_turn();
  return admitted;
}

bool Quotas::admits(const Client& client) { return ask_rates(rated_client(client)); }

bool Quotas::admits_request(const std::string& user, const std::string& vhost,
                            std::function<void(bool)> then) {
  if (std::exchange(repeats_request_, false)) return true;
  const RatedPublisher publisher{++last_request_, user, vhost};
  if (ask_rates(publisher)) return true;
  requests_.emplace(publisher.id,
                    Request{user, vhost, broker_.steady_ms() + kRequestWaitMs, std::move(then)});
  if (++requests_by_user_[user] > kRequestsPerUser) end_request(publisher.id, false);
  return false;
}

void Quotas::end_request(std::uint64_t id, bool admitted) {
  const Request request = std::move(requests_.extract(id).mapped());
  if (--requests_by_user_[request.user] == 0) requests_by_user_.erase(request.user);
  rates_.forget({id, request.user, request.vhost});
  repeats_request_ = admitted;
  request.then(admitted);
  repeats_request_ = false;
}

void Quotas::charge(const RatedPublisher& publisher, std::uint64_t messages, std::uint64_t bytes) {
  rates_.charge(publisher, messages, bytes, broker_.steady_ms());
}

void Quotas::forget(const Client& client) {
  rates_.forget(rated_client(client));
  users_.remove_connection(client.id());
}

void Quotas::resume(const std::vector<std::uint64_t>& publishers) {
  for (const std::uint64_t id : publishers) {
    if (Client* client = broker_.clients().find(id)) {
      client->gate_changed();
    } else if (const auto request = requests_.find(id); request != requests_.end()) {
      if (ask_rates({id, request->second.user, request->second.vhost})) end_request(id, true);
    }
  }
}

void Quotas::on_time() {
  const Millis now = broker_.steady_ms();
  resume(std::exchange(released_, {}));
  resume(rates_.on_time(now));
  while (!requests_.empty() && requests_.begin()->second.deadline <= now)
    end_request(requests_.begin()->first, false);
  send_usage();
}

void Quotas::send_usage() {
  usage_.send_changes(broker_.pipes().heard(),
                      [this](UsageExchange::Member member, std::string_view report) {
                        return broker_.pipes().tell_usage(member, report);
                      });
}

}  // namespace warren::broker
