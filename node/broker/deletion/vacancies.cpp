#include "node/broker/deletion/vacancies.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value_to.hpp>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/encoding.h"
#include "base/plumbing/probe.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/deletion/route_sources.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {
namespace {

constexpr std::string_view kVacancyParameterPrefix = "warren_state_vacancy_";
/// An operator who wants no successor would otherwise fill the sources for ever.
constexpr Millis kVacancyLifeMs = Millis{24} * 3'600'000;
/// A successor gets its bindings, and the waiting commits, within this time.
constexpr Millis kSuccessionMs = 15'000;

/// The value of a parameter: uid, vhost, name, the wall time of the end, and former_routes().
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

/// The commands that declare and bind the exchanges which lead to the queue, in base64. If the
/// bindings are too many for a parameter, each exchange passes all messages on instead.
boost::json::array former_routes(const Broker& broker, const metadata::QueueDef& def) {
  constexpr std::size_t kRecordedBindingsMax = 1'000;
  const metadata::Catalogue& catalogue = broker.catalogue();
  const ExchangeNames sources = exchanges_leading_to(broker, def.vhost, def.name, true);
  std::vector<metadata::BindingDef> bindings = catalogue.bindings_to(def.vhost, def.name, true);
  for (const std::string& source : sources)
    std::ranges::move(catalogue.bindings_to(def.vhost, source, false),
                      std::back_inserter(bindings));
  const bool is_exact = bindings.size() <= kRecordedBindingsMax;
  boost::json::array routes;
  const auto add = [&routes](const metadata::Command& command) {
    routes.emplace_back(to_base64(metadata::encode_command(command)));
  };
  for (const std::string& source : sources) {
    const metadata::ExchangeDef* const exchange = catalogue.find_exchange(def.vhost, source);
    if (exchange == nullptr) continue;
    add(metadata::DeclareExchange{is_exact ? *exchange
                                           : metadata::ExchangeDef{def.vhost, source, "fanout"}});
    if (!is_exact) add(metadata::Bind{{def.vhost, source, def.name}});
  }
  if (is_exact)
    for (const metadata::BindingDef& binding : bindings) add(metadata::Bind{binding});
  return routes;
}

}  // namespace

metadata::Command Vacancies::record(Broker& broker, const metadata::QueueDef& def) {
  const std::string name = fmt::format("{}{}", kVacancyParameterPrefix, def.uid);
  broker.log().info(LogArea::queue,
                    "the messages for queue '{}' in vhost '{}' wait for its successor for a day, "
                    "or until the global parameter '{}' is cleared",
                    def.name, def.vhost, name);
  const boost::json::array value{def.uid, def.vhost, def.name, broker.wall_ms() + kVacancyLifeMs,
                                 former_routes(broker, def)};
  return metadata::PutParameter{{"", "", name, boost::json::serialize(value)}};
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
    const auto& [uid, vhost, name, ends_at, routes] = *stored;
    Vacancy& vacancy = known->second;
    vacancy.endpoint =
        std::make_shared<VacantQueue>(metadata::QueueDef{.vhost = vhost, .name = name, .uid = uid});
    vacancy.ends_at = ends_at;
    vacancy.routes.put_queue(name, uid);
    for (const std::string& route : routes) {
      const auto command = metadata::decode_command(from_base64(route).value_or(""));
      if (!command) continue;
      if (const auto* declare = std::get_if<metadata::DeclareExchange>(&*command))
        vacancy.routes.put_exchange(declare->def, std::nullopt);
      if (const auto* bind = std::get_if<metadata::Bind>(&*command)) vacancy.routes.bind(bind->def);
    }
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
    WARREN_PROBE("a transfer finds a vacancy in the place of its target");
    const metadata::QueueDef* const successor = successor_of(vacancy);
    return successor != nullptr ? broker_.queues().endpoint(successor->uid) : vacancy.endpoint;
  }
  return nullptr;
}

std::vector<std::shared_ptr<QueueEndpoint>> Vacancies::targets_of(
    std::string_view vhost, const RoutedParts& message,
    const std::vector<metadata::QueueUid>& uids) {
  std::vector<std::shared_ptr<QueueEndpoint>> targets;
  targets.reserve(uids.size());
  for (const metadata::QueueUid uid : uids)
    if (auto queue = broker_.queues().endpoint(uid); queue && !metadata::is_remainder(queue->def()))
      targets.push_back(std::move(queue));
  update();
  for (auto& [parameter, vacancy] : vacancies_) {
    if (!is_open(vacancy) || vacancy.endpoint->def().vhost != vhost) continue;
    const metadata::QueueDef* const successor = successor_of(vacancy);
    if (successor != nullptr && std::ranges::count(uids, successor->uid) != 0) continue;
    std::vector<metadata::QueueUid> matches;
    const auto route_from = [&, &routes = vacancy.routes](std::string_view exchange) {
      routes.route(exchange, message.routing_key, message.extra_keys, message.headers, matches,
                   message.properties, routing::Hold::none, message.topic);
    };
    route_from(message.exchange);
    if (const auto* first = broker_.catalogue().find_exchange(vhost, message.exchange);
        first != nullptr && uids.empty())
      if (const auto alternate = effective_alternate_exchange(*first, broker_.policies_for(*first)))
        route_from(*alternate);
    if (matches.empty()) continue;
    WARREN_PROBE("a message is routed to a vacancy");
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
