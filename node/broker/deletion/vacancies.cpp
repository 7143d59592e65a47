#include "node/broker/deletion/vacancies.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value_to.hpp>
#include <tuple>
#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/last_backup.h"

namespace warren::broker {
namespace {

/// An operator who wants no successor would otherwise fill the sources for ever.
constexpr Millis kVacancyLifeMs = Millis{24} * 3'600'000;
/// A successor gets its bindings, and the waiting commits, within this time.
constexpr Millis kSuccessionMs = 15'000;

/// The value of a parameter: uid, vhost, name, the wall time of the end, and the sources.
using VacancyRecord =
    std::tuple<metadata::QueueUid, std::string, std::string, Millis, std::vector<std::string>>;

/// Refuses every publish as a queue does whose nodes are down. No client can reach it.
class VacantQueue final : public QueueEndpoint {
 public:
  explicit VacantQueue(metadata::QueueDef def) : def_(std::move(def)) {}

  const metadata::QueueDef& def() const override { return def_; }
  bool reachable() const override { return false; }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override {
    batch.reject(records, def_.uid, RefusalReason::outage);
  }
  void subscribe(ConsumerSpec, ConsumerSink&, std::function<void(QueueError)> done) override {
    done(kGone);
  }
  void unsubscribe(HolderId, std::function<void()> done) override { done(); }
  void resume(HolderId) override {}
  void get(HolderId, bool, std::function<void(const GetResult&)> done) override {
    done({.error = kGone});
  }
  void settle(HolderId, std::span<const Position>, Settle, std::string_view) override {}
  void release(HolderId) override {}
  void purge(const PendingRequest&, std::function<void(Asked<std::uint64_t>)> done) override {
    done({.error = kGone});
  }
  void ask_settled(std::function<void(Asked<bool>)> done) override { done({.error = kGone}); }
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override { done({.error = kGone}); }
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override { done({.error = kGone}); }
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override {
    done({.error = kGone});
  }
  void touched() override {}
  void set_paused(bool) override {}

 private:
  static constexpr QueueError kGone = QueueError::gone;

  const metadata::QueueDef def_;
};

}  // namespace

metadata::Command Vacancies::record(const Broker& broker, const metadata::QueueDef& def) {
  const ExchangeNames sources = exchanges_leading_to(broker, def.vhost, def.name, true);
  const boost::json::array value{def.uid, def.vhost, def.name, broker.wall_ms() + kVacancyLifeMs,
                                 boost::json::array(sources.begin(), sources.end())};
  return metadata::PutParameter{{"", "", fmt::format("{}{}", kVacancyParameterPrefix, def.uid),
                                 boost::json::serialize(value)}};
}

void Vacancies::update() {
  static const std::string kPrefix(kVacancyParameterPrefix);
  const auto& parameters = broker_.catalogue().global_parameters();
  std::erase_if(vacancies_, [&](const auto& known) { return !parameters.contains(known.first); });
  for (auto at = parameters.lower_bound(kPrefix);
       at != parameters.end() && at->first.starts_with(kPrefix); ++at) {
    const auto [known, is_new] = vacancies_.try_emplace(at->first);
    if (!is_new) continue;
    const auto value = parse_json(at->second.value);
    if (!value) continue;
    const auto stored = boost::json::try_value_to<VacancyRecord>(*value);
    if (!stored) continue;
    const auto& [uid, vhost, name, ends_at, sources] = *stored;
    known->second = {
        std::make_shared<VacantQueue>(metadata::QueueDef{.vhost = vhost, .name = name, .uid = uid}),
        {sources.begin(), sources.end()},
        ends_at};
  }
}

bool Vacancies::is_open(const Vacancy& vacancy) const {
  return vacancy.endpoint && broker_.catalogue().find_queue(vacancy.endpoint->def().uid) == nullptr;
}

const metadata::QueueDef* Vacancies::successor_of(const Vacancy& vacancy) const {
  const metadata::QueueDef& former = vacancy.endpoint->def();
  return broker_.catalogue().find_queue(former.vhost, former.name);
}

std::shared_ptr<QueueEndpoint> Vacancies::find(metadata::QueueUid uid) {
  update();
  for (const auto& [parameter, vacancy] : vacancies_) {
    if (!is_open(vacancy) || vacancy.endpoint->def().uid != uid) continue;
    const metadata::QueueDef* const successor = successor_of(vacancy);
    return successor != nullptr ? broker_.queues().endpoint(successor->uid) : vacancy.endpoint;
  }
  return nullptr;
}

std::vector<std::shared_ptr<QueueEndpoint>> Vacancies::targets_of(
    std::string_view vhost, std::string_view exchange, std::string_view routing_key,
    const std::vector<metadata::QueueUid>& uids) {
  std::vector<std::shared_ptr<QueueEndpoint>> targets;
  targets.reserve(uids.size());
  for (const metadata::QueueUid uid : uids)
    if (auto queue = broker_.queues().endpoint(uid); queue && !metadata::is_remainder(queue->def()))
      targets.push_back(std::move(queue));
  update();
  for (const auto& [parameter, vacancy] : vacancies_) {
    if (!is_open(vacancy) || vacancy.endpoint->def().vhost != vhost) continue;
    const metadata::QueueDef* const successor = successor_of(vacancy);
    if (successor != nullptr && std::ranges::count(uids, successor->uid) != 0) continue;
    if (exchange.empty() ? routing_key == vacancy.endpoint->def().name
                         : enters_any_of(broker_, vhost, exchange, vacancy.sources))
      targets.push_back(vacancy.endpoint);
  }
  return targets;
}

/// Every node proposes the end, and repeats that until the parameter has gone.
void Vacancies::tick() {
  update();
  const Millis now = broker_.wall_ms();
  std::vector<metadata::Command> ends;
  for (auto& [parameter, vacancy] : vacancies_) {
    if (!vacancy.endpoint) continue;
    const metadata::QueueDef* const successor = successor_of(vacancy);
    if (successor != nullptr && !broker_.queues().faults().is_out_of_service(successor->uid))
      vacancy.ends_at = std::min(vacancy.ends_at, now + kSuccessionMs);
    if (now < vacancy.ends_at) continue;
    vacancy.ends_at = now + kSuccessionMs;
    ends.emplace_back(metadata::DeleteParameter{"", "", parameter});
  }
  broker_.apply_all(std::move(ends), [](const Result<void>&) {});
}

}  // namespace warren::broker
